node: {address: 10.11.12.4}
cluster: {expect: [10.11.12.4, 10.11.12.5], secret_file: /etc/vipd/secret}
vip: {interface: eth0, addresses: [192.0.2.10]}
probe: {listen: "10.11.12.4:761"}
groups:
  web:
    vip: {interface: eth0, addresses: [192.0.2.10, 10.11.12.4, 10.11.12.5, 192.0.2.11]}
    probe: {listen: "10.11.12.4:761"}
    detect: 1s
    node: {priority: 100}
  db:
    priority: 0
    preempt_delay: 10s
    vip: {interface: eth0, addresses: [192.0.2.11, 192.0.2.12/33]}
    probe: {listen: "192.0.2.11:762"}
    hook: {notify: /etc/vipd/db.sh}
  db: {}
  www.example.org:
    vip: {interface: eth0, addresses: [192.0.2.13]}
  empty:
  none: {}
  text: 192.0.2.14
  groups:
    vip: {interface: eth0, addresses: [192.0.2.15]}
