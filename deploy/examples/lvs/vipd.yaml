# /etc/vipd/vipd.yaml for LVS directors with direct routing; see docs/recipes.md. It is the same on all hosts.
vip:
  interface: eth0
  addresses: [10.11.12.20]
all_unhealthy: release
checks:
  - {name: lvs, process: keepalived, timeout: 10s}
