node:
  address: 10.11.12.4
vip:
  addresses:
    - {address: 198.51.100.126, interface: enp0s31f6.1000, label: web}
