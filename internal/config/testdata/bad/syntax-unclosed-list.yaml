node:
  address: 10.11.12.4
vip:
  addresses: [198.51.100.126
  interface: eth0
