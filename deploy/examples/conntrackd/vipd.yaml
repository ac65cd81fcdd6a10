# /etc/vipd/vipd.yaml for two NAT gateways that keep their connections; see docs/recipes.md. It is the same on all hosts.
# Install conntrackd's script on both:
#   install /usr/share/doc/conntrackd/examples/sync/primary-backup.sh /etc/conntrackd/
witness: {url: "pair://available"} # as with keepalived, both hold in a split; see docs/two-hosts.md
vip:
  addresses:
    - {address: 10.11.12.1, interface: eth0}      # the default gateway of the LAN
    - {address: 203.0.113.10/24, interface: eth1} # the public address; eth1 needs no other
  routes:
    - default via 203.0.113.1 dev eth1 src 203.0.113.10 table 100
  rules: # the host's own traffic keeps using the main table
    - iif eth0 table 100 priority 1000
    - from 203.0.113.10 table 100 priority 1001
hooks:
  master: /etc/conntrackd/primary-backup.sh primary # gives the copied connections to the kernel
  backup: /etc/conntrackd/primary-backup.sh backup
  fault: /etc/conntrackd/primary-backup.sh fault
  stop: /etc/conntrackd/primary-backup.sh fault
  ignore_failure: true # without conntrackd, the gateway still serves new connections
checks:
  # Without conntrackd, a move breaks the open connections. With a weight, the check warns and moves nothing.
  - {name: conntrackd, unit: conntrackd.service, weight: -10}
