node:
  address: 10.11.12.4
vip:
  interface: lo
  addresses: [198.51.100.126, 10.11.12.4]
