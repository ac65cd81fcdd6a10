node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [2001:db8::]
