node:
vip:
