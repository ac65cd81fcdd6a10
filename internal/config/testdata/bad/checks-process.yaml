node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: a, process: /usr/sbin/httpd}
  - {name: b, process: ""}
  - {name: c, process: /usr/}
  - {name: d, process: {}}
  - {name: e, process: {pidfile: x.pid}}
  - {name: f, process: {name: httpd}}
  - {name: g, process: [httpd]}
  - {name: h, process: /usr/sbin/ftpd /etc/ftpd/site.conf}
  - {name: i, process: ftpd -r /srv/}
