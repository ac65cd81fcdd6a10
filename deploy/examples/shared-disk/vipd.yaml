# /etc/vipd/vipd.yaml for PostgreSQL on a shared disk; see docs/recipes.md. It is the same on all hosts. Write
# the disk's name in /dev/disk/by-id for /dev/disk/by-id/shared, and the names and BMCs of your hosts under targets.
# With two hosts, form the cluster with `vipd init --pair fence`; see docs/two-hosts.md.
#
# The disk is only as safe as the fencing, which has not run against real devices. Test a failover on your hardware before
# you trust it with data, and read docs/fencing.md.
#
# On each host, where the user postgres must have the same UID:
#   apt install postgresql resource-agents psmisc fence-agents ipmitool
#   systemctl stop postgresql@15-main
#   echo manual >/etc/postgresql/15/main/start.conf
#   pg_conftool 15 main set data_directory /srv/db/main
#   pg_conftool 15 main set listen_addresses '*'
#   systemctl daemon-reload
#   mkdir /srv/db
#   echo 'password=BMC-PASSWORD' | install -m 600 /dev/stdin /etc/vipd/fence.key
#
# On one host. This erases the disk, which must not be in any /etc/fstab:
#   mkfs.ext4 -q /dev/disk/by-id/shared
#   mount /dev/disk/by-id/shared /srv/db
#   cp -a /var/lib/postgresql/15/main /srv/db/
#   umount /srv/db
vip:
  interface: eth0
  addresses: [10.11.12.20]
# A holder that the others cannot reach for this long is switched off, even if only its network has failed.
detect: 2s
services:
  - name: data
    ocf: heartbeat:Filesystem
    params: {device: /dev/disk/by-id/shared, directory: /srv/db, fstype: ext4}
  - postgresql@15-main.service
fencing:
  agent: fence_ipmilan
  # Name a cipher suite that the BMC has, usually 3 or 17. Otherwise ipmitool asks for one, and may wait long.
  params: {lanplus: 1, cipher: 3, username: vipd}
  params_file: /etc/vipd/fence.key
  targets:
    vm1: {ip: 10.11.12.101}
    vm2: {ip: 10.11.12.102}
    vm3: {ip: 10.11.12.103}
