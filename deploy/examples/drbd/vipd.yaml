# /etc/vipd/vipd.yaml for PostgreSQL on DRBD, on two hosts with a witness; see docs/recipes.md. It is the same on
# both. Write your hosts' names and BMCs here and in switch-peer-off.sh, and their names, addresses and disk in
# postgresql.res. The recipe needs DRBD 8.4, and does not work with DRBD 9.
#
# The data is only as safe as the fencing, which has not run against real devices. docs/recipes.md has the steps before
# and after those below: the BMCs' credentials, the cluster with its witness, and a test of the fencing.
#
# On both hosts, in this directory. The user postgres must have the same UID. This erases the disk:
#   apt install drbd-utils postgresql fence-agents ipmitool
#   systemctl stop postgresql@15-main
#   echo manual >/etc/postgresql/15/main/start.conf
#   pg_conftool 15 main set data_directory /srv/db/main
#   pg_conftool 15 main set listen_addresses '*'
#   install -m 644 vipd.yaml /etc/vipd/
#   install -m 644 postgresql.res /etc/drbd.d/
#   install switch-peer-off.sh /etc/drbd.d/
#   install -m 644 srv-db.mount /etc/systemd/system/
#   mkdir /srv/db
#   modprobe drbd
#   drbdadm create-md --force 0
#   systemctl enable --now drbd@0.target
#
# On one host:
#   drbdadm wait-connect 0
#   drbdadm new-current-uuid --clear-bitmap 0/0
#   drbdadm primary 0
#   mkfs.ext4 -q /dev/drbd0
#   mount /dev/drbd0 /srv/db
#   cp -a /var/lib/postgresql/15/main /srv/db/
#   umount /srv/db
#   drbdadm secondary 0
vip:
  interface: eth0
  addresses: [10.11.12.20]
# A holder that the others cannot reach for this long is switched off. Keep it below ping-timeout in postgresql.res: a
# primary that is cut off has then lost its lease before its handler runs.
detect: 2s
services:
  - drbd-promote@0.service
  - srv-db.mount
  - postgresql@15-main.service
checks:
  # No switchover to a host that has not caught up.
  - {name: drbd, script: [/bin/sh, -c, "drbdadm dstate 0 | grep ^UpToDate"], interval: 5s, timeout: 20s}
fencing:
  agent: fence_ipmilan
  params_file: /etc/vipd/fence.key
  targets:
    vm1: {ip: 10.11.12.101}
    vm2: {ip: 10.11.12.102}
