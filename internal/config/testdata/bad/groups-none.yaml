node: {address: 10.11.12.4}
groups: {}
