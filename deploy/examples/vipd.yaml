# vipd's configuration. `vipd init --vip IP --service UNIT` replaces this file while it is unedited.
# To write it yourself, edit the lines marked <-, copy the file to all hosts, then run on each:
#   vipd check
#   systemctl enable --now vipd
#   vipd init                     on the first host; it prints the join command for the others

# Only for a host that is to differ from the others.
# node:
#   name: vm1                     # default: the host name
#   priority: 100                 # the eligible host with the highest priority takes over; 1 ... 254
# A witness is a third host that only votes. Its file has "witness: true" under node. The only
# other sections that it may have are cluster, detect, admin and azure.

vip:
  interface: eth0                 # <- lo is allowed, and usual behind a load balancer with direct server return
  addresses: [192.0.2.100]        # <- the VIPs

# The systemd units that run on the holder only, started in this order. If one dies, another host
# takes over. Take them out of the boot with "systemctl disable".
# services: [apache2.service]     # httpd.service on Red Hat and derivatives

# Automatic bootstrap, without init and join. Give all hosts the same list of node IPs and the same
# secret (openssl rand -hex 32 >/etc/vipd/secret && chmod 600 /etc/vipd/secret).
# cluster:
#   expect: [192.0.2.4, 192.0.2.5, 192.0.2.6]
#   secret_file: /etc/vipd/secret

# How long the holder may be unreachable before a failover, 50ms ... 60s. The same on all hosts.
# detect: 500ms

# If a check fails on the holder, another host takes over. A host with a failing check does not.
# checks:
#   - name: web                   # does the service answer?
#     when: holder                # only after vipd has started it; default: always
#     http: {url: "http://127.0.0.1/"}
#     interval: 1s
#     fall: 2
#     start_period: 10s           # ignore failures this long after the start, or until the first success
#   - name: database              # could this host serve? Other kinds: script, unit, process, link, file
#     tcp: 192.0.2.10:5432
#     interval: 5s

# Called with INSTANCE <name> MASTER|BACKUP|FAULT|STOP <priority>, as keepalived does. The example
# script starts and stops Apache, as an alternative to "services".
# hooks:
#   notify: /etc/vipd/notify.sh
#   stop_last: true               # faster switchover; only if the service may briefly run on two hosts

# HTTP endpoint for load balancer health probes. It returns 200 if this host may receive traffic,
# and 503 if not.
# probe:
#   listen: 761                   # a port on each host's own IP

# How long open connections survive if the hosts lose contact. See vipd.yaml(5) for the trade-off.
# grace: 5s

# While the service is not up, clients wait and retry instead of being refused.
# quiet: true

# In a switchover, how long the probe fails before the service is stopped. Omit it if these hosts
# are the load balancer's only backends. Use "relay: true" instead, so that clients need not wait
# for the load balancer to notice a move; see "Relay" in azure.md.
# drain_time: 10s

# Where Prometheus scrapes metrics.
# admin:
#   listen: 7610

# On Azure, move the VIPs off a host before scheduled maintenance. The same on all hosts.
# azure:
#   scheduled_events: true
