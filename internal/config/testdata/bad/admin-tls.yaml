node: {address: 10.11.12.4, witness: true}
admin:
  listen: 10.11.12.4:7610
  tls:
    certificate: admin.pem
    ca: /etc/vipd/monitoring.pem
