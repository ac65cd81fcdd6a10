node:
  address: 10.11.12.4
vip:
  interface: eth0
  addresses:
    - {address: 2001:db8::10, label: "eth0:6"}
    - {address: 198.51.100.126, label: "eth0:the-service"}
    - {address: 198.51.100.127, label: service}
    - {address: 198.51.100.128, label: "eth0:a b"}
    - {address: 198.51.100.129, label: "eth0:"}
    - {address: 198.51.100.130, label: [x]}
