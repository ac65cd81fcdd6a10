node:
  address: 10.11.12.6
  witness: true
  priority: 50
vip:
  interface: eth0
  addresses: [nonsense]
checks:
  - name: appsvc
    script: /etc/vipd/check.sh
hooks: {notify: /etc/vipd/notify.sh}
preempt: false
preempt_delay: 1s
all_unhealthy: hold
grace: 5s
drain_time: 5s
probe:
  listen: 10.11.12.6:761
