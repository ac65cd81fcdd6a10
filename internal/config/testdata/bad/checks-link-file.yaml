node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: a, link: eth0:vip}
  - {name: b, link: a/b}
  - {name: c, file: ready}
  - {name: d, file: {absent: true}}
  - {name: e, file: {path: /run/ready, absent: no}}
  - {name: f, file: [/run/ready]}
