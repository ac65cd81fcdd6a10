node:
  name: vm1                 # default: the host name
  address: 10.11.12.4       # port 7600 unless said
vip:
  interface: eth0           # lo is allowed
  addresses: [198.51.100.126]   # no prefix = /32 (/128)
detect: 500ms               # silence after which the holder counts as gone
checks:
  - name: appsvc
    script: /etc/vipd/check.sh    # 0 = healthy
    interval: 1s
    timeout: 1s
    fall: 2
    rise: 2
hooks:
  notify: /etc/vipd/notify.sh
  timeout: 30s
data_dir: /var/lib/vipd
socket: /run/vipd/vipd.sock
