node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - name: appsvc
    script: /etc/vipd/check.sh
    interval: 1ms
    timeout: 1ms
    fall: 0
    rise: 101
  - name: disk
    script: /etc/vipd/disk.sh
    interval: 2h
    timeout: -1s
    fall: two
    rise: 1.5
  - name: net
    script: /etc/vipd/net.sh
    fall: "2"
