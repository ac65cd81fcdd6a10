# all that a witness may have
node: {name: vm3, address: 10.11.12.6, witness: true}
detect: 1s
allow_two_voters: true
cluster:
  expect: [10.11.12.4, 10.11.12.5, "10.11.12.6:7600"]
  secret_file: /etc/vipd/secret
witness: {credentials_file: /etc/vipd/witness.key}
admin: {listen: 10.11.12.6:7610}
azure:
  scheduled_events: true
