# /etc/vipd/vipd.yaml for LVS directors with NAT; see docs/recipes.md. It is the same on all hosts.
vip:
  interface: eth0
  addresses:
    - 10.11.12.20
    - {address: 192.168.10.1, interface: eth1} # the default gateway of the real servers
all_unhealthy: release
checks:
  - {name: lvs, process: keepalived, timeout: 10s}
