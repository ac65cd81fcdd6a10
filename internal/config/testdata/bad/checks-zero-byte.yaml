node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses: [198.51.100.126]
checks:
  - {name: a, script: [/bin/true, "a\0b"]}
  - {name: b, script: "/bin/true a\0b"}
  - {name: c, script: ["/bin/tr\0ue"]}
data_dir: "/var/lib/\0"
