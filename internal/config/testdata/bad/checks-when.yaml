node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: a, tcp: 80, when: holdr, start_period: 5s}
  - {name: b, tcp: 80, when: master}
  - {name: c, tcp: 80, start_period: 5s}
  - {name: d, tcp: 80, when: holder, start_period: 2h}
  - {name: e, tcp: 80, when: holder, start_period: 5}
  - {name: f, tcp: 80, when: holder, weight: -20}
