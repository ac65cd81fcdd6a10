node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: a, script: []}
  - {name: b, script: " "}
  - {name: c, script: [[/bin/true], --fast]}
  - {name: d, script: {}}
  - {name: e, script: ["/bin/true", ~]}
