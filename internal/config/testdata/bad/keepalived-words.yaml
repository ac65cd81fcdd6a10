vrrp_script:
  script: /etc/keepalived/check.sh
state: MASTER
nopreempt: true
virtual_router_id: 51
advert_int: 1
track_script: [check]
virtual_ipaddress: [198.51.100.126]
notify_master: /etc/keepalived/master.sh
node: {address: 10.11.12.4}
vip: {interface: eth0, addresses: [198.51.100.126]}
hooks:
  notify: /etc/vipd/notify.sh
  notify_backup: /etc/keepalived/backup.sh
  notify_fault: /etc/keepalived/fault.sh
  notify_stop: /etc/keepalived/stop.sh
