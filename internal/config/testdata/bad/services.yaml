node: {address: 10.11.12.4}
vip: {interface: eth0, addresses: [198.51.100.126]}
checks: [{name: db.service, tcp: 5432}]
services:
  - nginx
  - nginx.service
  - db
  - apache2.servce
  - nginx redis
  - postgresql@
  - dev-sda.device
  - vipd
  - {start_timeout: 1m}
  - {unit: redis, stop_timeout: 0s, timeout: 1m}
  - [redis]
  -
groups:
  web:
    vip: {interface: eth0, addresses: [198.51.100.127]}
    services: [nginx]
  db:
    vip: {interface: eth0, addresses: [198.51.100.128]}
    services: postgresql
