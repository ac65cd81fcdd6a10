node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
probe:
  listen: 0.0.0.0:7600
