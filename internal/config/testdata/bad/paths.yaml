node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
data_dir: var/lib/vipd
socket: /
