# /etc/vipd/vipd.yaml for LVS directors with direct routing; see docs/recipes.md. Only node.address differs between hosts.
node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [10.11.12.20]
all_unhealthy: release
checks:
  - {name: lvs, process: keepalived, timeout: 10s}
