# A group beside the addresses of the top level.
node: {name: vm1, address: 10.11.12.4}
vip: {interface: eth0, addresses: [192.0.2.10]}
checks: [{name: web, tcp: 80}]
all_unhealthy: release
socket: /srv/sock
groups: {second: {vip: {interface: eth1, addresses: [192.0.2.20], announce: false}, checks: [{name: web, tcp: 81}]}}
