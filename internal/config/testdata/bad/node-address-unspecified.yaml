node:
  address: 0.0.0.0:7600
vip:
  interface: eth0
  addresses: [198.51.100.126]
