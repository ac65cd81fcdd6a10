node:
  name: @vm1
