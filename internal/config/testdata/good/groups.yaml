# Two services that prefer different hosts. The top level has no addresses.
node: {name: vm1, address: 10.11.12.4, priority: 120}
cluster: {expect: [10.11.12.4, 10.11.12.5, 10.11.12.6], secret_file: /etc/vipd/secret}
preempt: true
preempt_delay: 10s
grace: 2s
quiet: true
admin: {listen: "10.11.12.4:7610"}
groups:
  web:
    vip: {interface: eth0, addresses: [192.0.2.10]}
    hooks: {notify: /etc/vipd/web.sh}
    probe: {listen: "10.11.12.4:761"}
    drain_time: 5s
  db_2:
    priority: 80
    vip: {interface: eth0, addresses: [192.0.2.20]}
    checks: [{name: postgres, tcp: 5432}]
    preempt: false
    all_unhealthy: release
    grace: 0s
    quiet: false
