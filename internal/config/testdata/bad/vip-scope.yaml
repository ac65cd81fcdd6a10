node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses:
    - {address: 198.51.100.126, scope: globl}
    - {address: 198.51.100.127, scope: site}
    - {address: 2001:db8::10, scope: link}
