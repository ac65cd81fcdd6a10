node:
  address: vm1.example.org
vip:
  interface: eth0
  addresses: [198.51.100.126]
