node: {address: fd00::4}
vip: {interface: lo, addresses: [198.51.100.126]}
relay: true
drain_time: 10s
probe: {listen: 0.0.0.0:761}
