node:
  address: ${IP}
vip:
  interface: eth0@if3
  addresses:
    - ${VIP}
    - 10.11.12.9/255.255.255.0
    - 10.11.12.10/255.0.255.0
    - 10.11.12.11/24 dev eth0 label eth0:1
    - 10.11.12.12 dev eth0
    - fd00::4/64 dev eth0
    - 10.11.12.13/24 brd + dev eth0 scope link
