node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: a, http: "http://127.0.0.1/"}
  - {name: b, http: {body: ready}}
  - {name: c, http: {url: 127.0.0.1/healthz}}
  - {name: d, http: {url: "ftp://127.0.0.1/"}}
  - {name: e, http: {url: "http:///healthz"}}
  - {name: f, http: {url: "http://127.0.0.1:70000/"}}
  - {name: g, http: {url: "https://me:secret@127.0.0.1/"}}
  - {name: h, http: {url: "http://127.0.0.1/#top"}}
  - {name: i, http: {url: "http://127.0.0.1/%zz"}}
  - {name: j, http: {url: "http://127.0.0.1/", expect: ok, body: "", host: a/b}}
  - {name: k, http: {url: "http://127.0.0.1/", expect: [], host: ""}}
  - {name: l, http: {url: "http://127.0.0.1/", expect: [200, 2xx, 99, 200-600, 399-200, -200, "200-"]}}
  - {name: m, http: {url: "http://127.0.0.1/", follow: true}}
