# a comment may have one
node:
  address: 10.11.12.4
vip:　{}
