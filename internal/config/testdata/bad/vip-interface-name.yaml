node:
  address: 10.11.12.4
vip:
  interface: enp0s31f6.42.1000
  addresses:
    - {address: 198.51.100.126, interface: eth0/1}
    - {address: 198.51.100.127, interface: "eth0:1"}
    - {address: 198.51.100.128, interface: ""}
