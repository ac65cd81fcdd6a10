node:
  name: vmä
  address: 10.11.12.4
