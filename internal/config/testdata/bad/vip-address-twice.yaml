node:
  address: 10.11.12.4
vip:
  interface: lo
  addresses:
    - 198.51.100.126
    - 2001:db8::10
    - {address: 198.51.100.126/24, interface: eth0}
    - 2001:DB8:0::10
