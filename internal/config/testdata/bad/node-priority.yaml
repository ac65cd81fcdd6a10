node:
  address: 10.11.12.4
  priority: 255
  witness: no
vip:
  interface: eth0
  addresses: [198.51.100.126]
