# /etc/patroni/config.yml; see docs/recipes.md. Write each host's own name and address for vm1 and 10.11.12.4,
# and change the passwords. Only the user postgres should be able to read this file.
scope: db
name: vm1
etcd3:
  hosts: [10.11.12.2:2379] # list all members of your etcd cluster
restapi:
  listen: 10.11.12.4:8008
  connect_address: 10.11.12.4:8008
  authentication: {username: patroni, password: change-me} # vipd's checks need none
bootstrap:
  dcs:
    ttl: 20 # how long after a crash of the primary a replica is promoted
    loop_wait: 2
    retry_timeout: 5
    postgresql:
      use_pg_rewind: true
  initdb: [data-checksums]
postgresql:
  listen: 0.0.0.0:5432 # includes the VIP whenever this host has it
  connect_address: 10.11.12.4:5432 # replication does not use the VIP
  use_unix_socket: true
  bin_dir: /usr/lib/postgresql/15/bin
  data_dir: /var/lib/postgresql/db
  pgpass: /var/lib/postgresql/db.pgpass
  authentication:
    superuser: {username: postgres, password: change-me}
    replication: {username: replicator, password: change-me}
  parameters:
    unix_socket_directories: /run/postgresql
  pg_hba:
    - local all all peer
    - local replication all scram-sha-256
    - host all all 10.11.12.0/24 scram-sha-256
    - host replication replicator 10.11.12.0/24 scram-sha-256
