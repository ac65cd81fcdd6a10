node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: none}
  - {name: two, script: /etc/vipd/check.sh, tcp: 5432}
  - name: three
    link: eth0
    file: /run/ready
    http: {url: "http://127.0.0.1/"}
  - {name: value, tcp: }
