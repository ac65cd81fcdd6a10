node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
all_unhealthy: realease
grace: 90s
drain_time: 11m
probe: {listen: 10.11.12.4:761}
allow_two_voters: 2
