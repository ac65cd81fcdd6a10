node:
  address: 255.255.255.255
vip:
  interface: eth0
  addresses: [198.51.100.126]
