node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: a, link: eth0, weight: -254}
  - {name: b, link: eth0, weight: 254}
  - {name: c, link: eth0, weight: heavy}
  - {name: d, link: eth0, weight: 0.5}
