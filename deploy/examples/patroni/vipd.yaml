# /etc/vipd/vipd.yaml for PostgreSQL under Patroni; see docs/recipes.md. It is the same on all hosts.
vip:
  interface: eth0
  addresses: [10.11.12.20]
checks:
  # Passes on the primary only. The VIP is never on a host where it fails. A URL without a host asks this host's own IP.
  - name: primary
    exclusive: true
    http: {url: "http://:8008/primary"}
    interval: 250ms
    timeout: 2s
    fall: 2
  # Passes wherever PostgreSQL runs, so that vipd warns of a replica that is down.
  - name: postgresql
    http: {url: "http://:8008/health"}
    timeout: 2s
    fall: 3
