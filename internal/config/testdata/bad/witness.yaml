node: {address: 10.11.12.4}
vip: {interface: eth0, addresses: [198.51.100.126]}
witness:
  url: https://example.blob.core.windows.net/vipd
  credentials_file: witness.key
  interval: 2s
