node:
  name: vm_1
  address: localhost
vip:
  interface: lo
  addresses: [198.51.100.126/29, 198.51.100.300]
detect: 5
checks:
  - name: appsvc
    script: check.sh
    fall: 0
hooks:
  notify: /etc/vipd/notify.sh
  timeot: 30s
