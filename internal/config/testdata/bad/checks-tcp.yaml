node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: a, tcp: localhost:5432}
  - {name: b, tcp: 127.0.0.1}
  - {name: c, tcp: 127.0.0.1:0}
  - {name: d, tcp: 70000}
  - {name: e, tcp: 0.0.0.0:80}
  - {name: f, tcp: "[ff02::1]:80"}
  - {name: g, tcp: [80, 443]}
