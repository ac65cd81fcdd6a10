node:
  address: 127.0.0.1
vip:
  interface: eth0
  addresses: [198.51.100.126]
