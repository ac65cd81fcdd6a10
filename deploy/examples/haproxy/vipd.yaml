# /etc/vipd/vipd.yaml for HAProxy on all hosts; see docs/recipes.md. It is the same on all hosts.
vip:
  interface: eth0
  addresses: [10.11.12.20]
checks:
  - name: haproxy
    http: {url: "http://127.0.0.1:8404/healthz"}
    interval: 250ms
    timeout: 1s
    fall: 2
    rise: 2
