node:
  address: "[fd00::4]:0"
vip:
  interface: eth0
  addresses: [198.51.100.126]
