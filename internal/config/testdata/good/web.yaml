---
# every key, with another value than its default
node: {name: 4711, address: "[fd00::4]:7601", priority: 254}
cluster: {expect: ["fd00::5", "[fd00::4]:7601"], secret_file: /etc//vipd/web.secret}
witness: {url: "s3://example/two?region=eu-central-1", credentials_file: /etc//vipd/s3.key}
vip:
  interface: lo
  announce: false
  addresses:
    - 2001:db8::10
    - {address: 192.0.2.10/24, interface: eth1, label: "eth1:web", scope: link}
    - address: 192.0.2.11
      label: lo
      scope: host
detect: 50ms
all_unhealthy: release
preempt: true
preempt_delay: 1h
grace: 1m
drain_time: 10m
quiet: true
allow_two_voters: true
checks:
  - name: http
    script: /usr/bin/curl -fsS   http://localhost/
    interval: 200ms
  - name: disk_1
    script: [/bin/sh, -c, "test -w /srv || exit 1"]
    interval: 1h
    timeout: 1.5s
    fall: 100
hooks:
  notify: [/etc/vipd/notify.sh, web, ""]
  prepare: /etc/vipd/prepare.sh web
  fence: [/etc/vipd/fence.sh, vm 1]
  fence_failure: proceed
  event: /etc/vipd/event.sh web
  user: "4711"
  timeout: 60m
probe:
  listen: "[::]:761"
  wait_for_hook: true
drill: {probe: "http://[2001:db8::10]/healthz"}
log: {level: error, format: json}
admin:
  listen: 127.0.0.1:7611
  tls: {certificate: /etc/vipd/admin.pem, key: /etc/vipd/admin.key, client_ca: /etc/vipd/monitoring.pem}
data_dir: /srv//vipd/
socket: /srv/vipd/sock
