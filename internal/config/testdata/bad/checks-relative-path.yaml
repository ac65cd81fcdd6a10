node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - name: a
    script: check.sh --fast
  - name: b
    script: [sh, -c, "exit 0"]
