node:
  address: fe80::1%eth0
vip:
  interface: eth0
  addresses: [198.51.100.126]
