node: vm1
vip: [eth0]
