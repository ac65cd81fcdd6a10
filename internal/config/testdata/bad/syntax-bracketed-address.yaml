node:
  address: [fd00::4]:7600
