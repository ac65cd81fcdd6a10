node:
  address: 224.0.0.18
vip:
  interface: eth0
  addresses: [198.51.100.126]
