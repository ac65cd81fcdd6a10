node:
  name:
  address: ~
vip:
  interface: eth0
  addresses:
    -
    - {address: , label: null}
detect:
checks:
hooks: {}
