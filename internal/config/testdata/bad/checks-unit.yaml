node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: a, unit: apache2}
  - {name: b, unit: apache2.services}
  - {name: c, unit: apache 2.service}
  - {name: d, unit: ""}
  - {name: e, unit: postgresql@.service}
  - {name: f, unit: .service}
  - {name: g, unit: {name: apache2.service}}
