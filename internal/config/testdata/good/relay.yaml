# each host passes packets for the address on to the holder
node: {address: 10.11.12.4}
vip: {interface: lo, addresses: [198.51.100.126]}
relay: direct
drain_time: 10s
hooks: {notify: /etc/vipd/notify.sh, stop_last: true}
probe: {listen: 0.0.0.0:761, only_holder: true, threshold: 2}
