node: {address: 10.11.12.4, witness: true}
groups:
  web: {vip: {interface: eth0, addresses: [192.0.2.10]}}
