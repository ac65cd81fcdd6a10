node:
  name: [vm1]
  address: {ip: 10.11.12.4}
vip:
  interface: [eth0]
  addresses: 198.51.100.126
  announce: yes
detect: [500ms]
checks:
  name: appsvc
  script: /etc/vipd/check.sh
hooks: /etc/vipd/notify.sh
data_dir: {}
socket: []
