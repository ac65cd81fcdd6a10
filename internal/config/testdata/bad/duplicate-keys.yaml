node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
  interface: eth1
detect: 1s
node: {name: vm1, address: 10.11.12.5}
detect: 2s
