node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: script, when: holder, script: /etc/vipd/check.sh}
  - {name: http, when: holder, http: {url: "http://127.0.0.1/"}, start_period: 0s}
  - {name: tcp, when: holder, tcp: 5432, start_period: 1h}
  - {name: unit, when: holder, unit: apache2.service}
  - {name: process, when: holder, process: httpd}
  - {name: link, when: holder, link: wg0}
  - {name: file, when: holder, file: /run/ready}
  - {name: everywhere, when: always, link: eth0}
