node:
  name: "vm1
  address: 10.11.12.4
