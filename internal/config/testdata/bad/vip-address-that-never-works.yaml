node:
  address: 240.0.0.4
vip:
  interface: eth0
  addresses:
    - 10.11.12.255/24
    - 10.11.12.3/30
    - 10.11.12.7/31
    - 0.0.0.5
    - 240.0.0.1
    - 255.255.255.254
    - fe80::1
    - {address: "fe80::2", interface: eth1}
