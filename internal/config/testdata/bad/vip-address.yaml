node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses:
    - 127.0.0.2
    - 0.0.0.0
    - 224.0.0.18
    - fe80::1%eth0
    - ::ffff:198.51.100.126
    - www.example.org
    - 198.51.100.126:80
    - 42.159.241
    - [198.51.100.126]
    - true
