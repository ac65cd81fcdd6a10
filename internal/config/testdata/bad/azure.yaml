node: {address: 10.11.12.4, witness: true}
azure:
  scheduled_events: always
  events: true
