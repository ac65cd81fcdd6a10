# What .ci/run does, on GitHub's machines. Everything that it needs is installed by itself, but for Go.
name: ci
on: [push, pull_request]
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the version comes from the tags, and the compatibility checks build earlier releases
      - uses: actions/setup-go@v5
        with:
          go-version: 1.27.x # go.mod names the oldest patch release, whose known vulnerabilities would fail the check
          check-latest: true
      - run: sudo --preserve-env=PATH,HOME,CI .ci/run
