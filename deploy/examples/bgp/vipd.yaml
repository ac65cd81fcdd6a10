# /etc/vipd/vipd.yaml for a VIP that BIRD announces over BGP; see docs/recipes.md. It is the same on all hosts.
vip:
  interface: lo
  addresses: [198.51.100.10]
  announce: false
checks:
  # A host without a BGP connection cannot attract the traffic. Unlike birdc, ss needs no further permissions.
  - name: bgp
    script: [/bin/sh, -c, "ss -Htn state established '( sport = :179 or dport = :179 )' | grep -q ."]
    interval: 500ms
    timeout: 2s
    fall: 2
    rise: 4
