node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: a, http: {url: "http://127.0.0.1/", tls: {ca: /etc/vipd/ca.pem}}}
  - {name: b, http: {url: "https://127.0.0.1/", tls: {ca: /etc/vipd/ca.pem, insecure: true}}}
  - {name: c, http: {url: "https://127.0.0.1/", tls: {ca: ca.pem, server_name: "a:443", insecure: yes}}}
  - {name: d, http: {url: "https://127.0.0.1/", tls: true}}
  - {name: e, http: {url: "https://127.0.0.1/", tls: {server_name: ""}}}
  - {name: f, http: {url: "https://127.0.0.1/", tls: {certificate: /etc/vipd/client.pem}}}
  - {name: g, http: {url: "https://127.0.0.1/", tls: {key: /etc/vipd/client.key}}}
  - {name: h, http: {url: "https://127.0.0.1/", certificate: /etc/vipd/client.pem}}
  - {name: i, http: {url: "https://127.0.0.1/", tls: {client_ca: /etc/vipd/ca.pem}}}
