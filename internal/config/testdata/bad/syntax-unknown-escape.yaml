node:
  name: "vm\1"
