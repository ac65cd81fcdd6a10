node: {address: 10.11.12.4}
quiet: true
checks: [{name: web, tcp: 80}]
hooks: {notify: /etc/vipd/notify.sh}
relay: true
priority: 100
groups:
  web:
    vip: {interface: eth0, addresses: [192.0.2.10]}
    relay: true
