node:
  address: fd00::
