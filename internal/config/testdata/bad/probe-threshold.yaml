node: {address: 10.11.12.4}
vip: {interface: lo, addresses: [198.51.100.126]}
relay: true
probe: {listen: 0.0.0.0:761, threshold: 11}
