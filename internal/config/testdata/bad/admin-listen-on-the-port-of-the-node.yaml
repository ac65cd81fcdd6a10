node:
  address: 10.11.12.4
  witness: true
admin:
  listen: 127.0.0.1:7600
