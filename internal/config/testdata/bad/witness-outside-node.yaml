node: {address: 10.11.12.6}
witness: true
