node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: a, script: "/etc/vipd/check.sh 'quoted words'"}
  - {name: b, script: test -e /run/ok && exit 1}
  - name: c
    script: |
      #!/bin/sh
      exit 0
