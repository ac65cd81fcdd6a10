# every kind of check, in its short and its long form
node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: script, script: /etc/vipd/check.sh --fast, user: www-data}
  - {name: web, http: {url: "http://127.0.0.1/healthz"}}
  - name: api
    http:
      url: https://localhost:8443/ready?deep=1
      expect: [200, 204, 300-399]
      body: "state: ready"
      host: api.example.org:8443
      tls: {ca: /etc/vipd/ca.pem, server_name: api.example.org}
    interval: 500ms
    timeout: 2s
    fall: 3
  - {name: old, http: {url: "https://[::1]/", expect: 401, tls: {insecure: true, certificate: /etc/vipd/client.pem, key: /etc/vipd/client.key}}, weight: 10}
  - {name: db, tcp: 127.0.0.1:5432}
  - {name: db6, tcp: "[::1]:5432"}
  - {name: cache, tcp: 6379, weight: -20}
  - {name: unit, unit: postgresql@16-main.service}
  - {name: process, process: httpd}
  - {name: pid, process: {pidfile: /run/x.pid}}
  - {name: nic, link: eth0}
  - {name: ready, file: /run/ready}
  - {name: there, file: {path: /run//ready}, weight: +253}
  - {name: maintenance, file: {path: /run/maintenance, absent: true}, weight: -253}
