node:
  name: "vm[31m1"
