node: {address: 10.11.12.4, witness: true}
cluster:
  secret_file: /etc/vipd/secret
  secret: 0123456789abcdef
