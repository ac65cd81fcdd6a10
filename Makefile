# Run "make" to list the targets.

# Under sudo, PATH often lacks the directory of go.
GO := $(firstword $(shell command -v go) $(wildcard /usr/local/go/bin/go /usr/lib/go-1.*/bin/go /snap/bin/go))
ifeq ($(GO),)
$(error go is not in PATH nor in /usr/local/go: see https://go.dev/doc/install)
endif
export PATH := $(dir $(GO)):$(PATH)

# A reproducible build has no cgo, paths or timestamps. The demo, the packages, the tests and the tools use the same
# settings, so that they find each package in the build cache. Debug information would be stripped anyway.
BUILD_FLAGS := -trimpath -buildvcs=false -gcflags=all=-dwarf=false
export CGO_ENABLED := 0
export GOFLAGS := $(strip $(subst $(BUILD_FLAGS),,$(GOFLAGS)) $(BUILD_FLAGS))

VERSION := $(shell tools/version)

SOURCE_DATE := $(shell tools/version time)

# DESTDIR is put before every installed path (for packagers). The packages use PREFIX=/usr.
DESTDIR ?=
PREFIX  ?= /usr/local

# The tools have their own modules, to keep their dependencies out of the main one.
TOOL := $(GO) tool -modfile=tools/go.mod
LINT := $(GO) tool -modfile=tools/lint/go.mod golangci-lint

# A recipe stops at its first failing command, also in the middle of a loop.
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.PHONY: help build install package image repository demo check test ci verify simulate fuzz bench clean

# "make help" lists the targets with their comments after "##".
help:
	@awk -F ':.*## ' '/^[a-z]+:.*## / { printf "  make %-10s %s\n", $$1, $$2 }' Makefile
	@echo 'test/README.md says how to run one test, and how to make a release.'

# -s -w strips debug information; stack traces are unaffected.
COMPILE := $(GO) build -ldflags '-s -w -X main.version=$(VERSION)'

# workspace ARCH names the workspace that an architecture needs; see the file.
workspace = $(if $(filter riscv64 loong64,$(1)),GOWORK=$(CURDIR)/tools/bolt.work)

build: ## bin/vipd, one static binary
	$(call workspace,$(shell $(GO) env GOARCH)) $(COMPILE) -o bin/vipd ./cmd/vipd
	@tools/give-back bin

# The same for any architecture. Go decides what to rebuild.
bin/vipd-%: FORCE
	GOARCH=$* $(call workspace,$*) $(COMPILE) -o $@ ./cmd/vipd
	@tools/give-back bin

install: build ## install into DESTDIR/PREFIX (/usr/local); an existing configuration is kept
	tools/install bin/vipd '$(DESTDIR)' '$(PREFIX)'

# The architectures of the packages, as Go names them; by default that of this machine.
ALL    := amd64 arm64 loong64 ppc64le riscv64 s390x
ARCHES ?= $(shell $(GO) env GOHOSTARCH)
arches := $(ARCHES:all=$(ALL))

# An SBOM, dist/vipd-ARCH.cdx.json, lists the modules in the binary. It has no serial number or timestamp, so that it is
# reproducible.
package: $(arches:%=bin/vipd-%) ## dist/*.deb, dist/*.rpm and their SBOMs; ARCHES='amd64 arm64 …' or ARCHES=all
	mkdir -p dist
	for arch in $(arches); do $(TOOL) cyclonedx-gomod bin -json -noserial -notimestamp -std -version '$(VERSION)' \
		-output dist/vipd-$$arch.cdx.json bin/vipd-$$arch; done
	for arch in $(arches); do tools/package '$(VERSION)' '$(SOURCE_DATE)' $$arch; done
	@tools/give-back dist

image: $(arches:%=bin/vipd-%) ## dist/vipd-VERSION.oci.tar, a container image; ARCHES=…
	tools/image '$(VERSION)' '$(SOURCE_DATE)' $(arches)
	@tools/give-back dist

repository: package ## dist/repository, signed apt and dnf repositories; KEY=<gpg key> URL=<where it will be served>
	tools/repository '$(KEY)' '$(URL)'
	@tools/give-back dist

# PICTURE=docs/failover.svg also draws the crash for the README.
demo: deps-demo build ## as root: show failovers with three hosts, a load balancer and Apache in network namespaces
	$(GO) run ./test/demo -vipd $(CURDIR)/bin/vipd $(if $(PICTURE),-picture $(PICTURE))

# The build tags are listed in .golangci.yml. The tag "mutants" replaces files, so its packages are checked with and without it.
TAGS    := $(shell sed -n 's/^  build-tags: \[\(.*\)\]/\1/p' .golangci.yml | tr -d ' ')
MUTATED := ./internal/daemon/reload ./election/group ./election/lease ./election/witness ./test/simulate

check: ## static checks: formatting, vet, lint, vulnerabilities
	@echo '== gofumpt'; files=$$($(TOOL) gofumpt -l .); test -z "$$files" || { echo "$$files: not formatted, run: $(TOOL) gofumpt -w ."; exit 1; }
	@echo '== go vet'; $(GO) vet ./... && $(GO) vet -tags $(TAGS) ./... && $(GO) vet -tags $(TAGS),mutants $(MUTATED)
	@echo '== golangci-lint'; $(LINT) run ./... && $(LINT) run --build-tags mutants $(MUTATED)
	@echo '== govulncheck'; tools/vulncheck $(TOOL) govulncheck ./...
	@echo '== go mod tidy'; $(GO) mod tidy -diff && $(GO) -C tools mod tidy -diff && $(GO) -C tools/lint mod tidy -diff
	@tools/evidence age

# test/suites/table.go assigns each test to a suite, and each suite to one of the next three targets.
SUITES :=
test: deps-$(if $(SUITES),test,quick) build ## as root, 5 minutes: the quick tests, the gate in the kernel, and failovers with real daemons
	@trap 'tools/give-back dist' EXIT; $(GO) run ./test/remains tools/test $(or $(SUITES),main-job quick)
	@$(if $(SUITES),,$(GO) run ./test/suites left-out)

ci: root ## as root, 27 minutes: all that must pass before a merge
	.ci/run

# The stages read their variables from the environment, where make puts those of its command line. It would expand
# a $ in the regular expressions. VIPD counts only on the command line.
PATTERNS := CELLS ROWS RUN SERVICES STEPS
$(foreach name,$(PATTERNS),$(if $(value $(name)),$(eval override export $(name) := $$(value $(name)))))
VIPD :=
verify: ## as root, hours: all other checks, before a release; STAGES='model manual/storage …' runs some, STAGES=list names them
	@tools/verify $(STAGES)

# HOURS is simulated time. SEED is the first seed: `make simulate SEED=17 SEEDS=1` runs only that one.
# The timeline of a seed that fails is saved in dist/test.
HOURS ?= $(if $(SEEDS),0,100)
simulate: export VIPD_TEST_RESULTS = $(CURDIR)/dist/test
simulate: ## simulate clusters under random faults in virtual time; HOURS=… SEED=… PROFILE=…
	@mkdir -p dist/test
	$(GO) test ./test/simulate -count=1 -timeout 0 -run '^TestSimulate$$' -v -args -rule '$(PROFILE)' -hours $(HOURS) -seed $(or $(SEED),1) $(if $(SEEDS),-seeds $(SEEDS))

# Some fuzz targets open netlink sockets and files owned by root; none changes anything on this host.
FUZZTIME ?= 10m
FUZZ     ?= .
fuzz: ## fuzz each parser of external input for 10m, and save failures as test cases; FUZZTIME=… FUZZ=…
	@tools/fuzz '$(FUZZTIME)' '$(FUZZ)'

bench: deps-bench build ## as root, an hour: measure vipd, keepalived and Pacemaker, and update the docs
	@trap 'tools/give-back dist docs' EXIT; $(GO) run ./test/bench -vipd $(CURDIR)/bin/vipd

clean: ## remove build output
	rm -rf bin dist

# The rest are prerequisites of the targets above.
.PHONY: root FORCE
FORCE:
root:
	@test "$$(id -u)" = 0 || { echo 'This needs root (network namespaces, eBPF): sudo make $(MAKECMDGOALS)' >&2; exit 1; }

deps-%: root FORCE
	tools/deps $*
