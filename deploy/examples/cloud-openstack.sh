#!/bin/sh
# Example cloud.script for OpenStack. It attaches a floating IP to the holder's port. It has run only against
# Neutron's API, without agents or instances.
#
#   vip: {addresses: none}
#   cloud: {script: /etc/vipd/cloud-openstack.sh CLOUD FLOATING_IP THIS_HOSTS_PORT_ID}
#   may_differ: [cloud.script.arguments]
#
# CLOUD names an entry in /etc/openstack/clouds.yaml, which should have mode 0600 and an application credential.
# A private VIP needs no script: add it to the allowed address pairs of each host's port.
set -u
[ $# -eq 4 ] || { echo "usage: $0 CLOUD FLOATING_IP THIS_HOSTS_PORT_ID status|claim" >&2; exit 2; }
export OS_CLOUD="$1"

# The client fails with 1, which would mean "elsewhere".
case $4 in
status)
	port=$(openstack floating ip show --format value --column port_id "$2") || exit 2
	[ "$port" = "$3" ]
	;;
claim) openstack floating ip set --port "$3" "$2" || exit 2 ;;
*) exit 2 ;;
esac
