node:
  adress: 10.11.12.4
  address: 10.11.12.4
  router_id: 51
vip:
  interfaces: eth0
  interface: eth0
  addresses: [198.51.100.126]
interface: eth0
advert_int: 1
Node: {}
checks:
  - name: appsvc
    script: /etc/vipd/check.sh
    intervall: 1s
    notify: /etc/vipd/notify.sh
    address: 10.11.12.4
