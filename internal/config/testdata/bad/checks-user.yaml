node: {name: vm1, address: 10.11.12.4}
vip: {interface: eth0, addresses: [198.51.100.126]}
checks:
  - {name: a, script: /etc/vipd/check.sh, user: "a b"}
  - {name: b, script: /etc/vipd/check.sh, user: "www:x"}
  - {name: c, script: /etc/vipd/check.sh, user: ""}
  - {name: d, script: /etc/vipd/check.sh, user: }
  - {name: e, script: /etc/vipd/check.sh, user: [nobody]}
  - {name: f, tcp: 5432, user: nobody}
  - {name: g, http: {url: "http://127.0.0.1/", user: nobody}}
  - {name: h, user: nobody}
