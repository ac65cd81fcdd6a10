node: {address: 10.11.12.4}
vip: {interface: eth0, addresses: [198.51.100.126]}
cluster:
  expect:
    - 10.11.12.5
    - vm6
    - 127.0.0.1
    - 10.11.12.5:7600
    - 10.11.12.7:0
    - 198.51.100.126
    - 
  secret_file: secret
