# /etc/vipd/vipd.yaml for a NAT gateway; see docs/recipes.md. It is the same on all hosts.
vip:
  addresses:
    - {address: 10.11.12.1, interface: eth0}      # the default gateway of the LAN
    - {address: 203.0.113.10/24, interface: eth1} # the public address; eth1 needs no other
  routes:
    - default via 203.0.113.1 dev eth1 src 203.0.113.10 table 100
  rules: # the host's own traffic keeps using the main table
    - iif eth0 table 100 priority 1000
    - from 203.0.113.10 table 100 priority 1001
