node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - name: appsvc
    script: /etc/vipd/check.sh
  - {name: appsvc, script: /etc/vipd/other.sh}
