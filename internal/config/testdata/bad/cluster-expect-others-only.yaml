node: {address: 10.11.12.4:7601}
vip: {interface: eth0, addresses: [198.51.100.126]}
cluster:
  expect: [10.11.12.4, 10.11.12.5:7601]
  secret_file: /etc/vipd/secret
