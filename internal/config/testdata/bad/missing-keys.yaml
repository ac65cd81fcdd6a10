detect: 1s
checks:
  - interval: 1s
  - name: x
hooks:
  timeout: 1s
