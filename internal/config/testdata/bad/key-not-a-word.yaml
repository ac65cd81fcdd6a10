? [node, vip]
: 1
