#!/bin/sh
# Example cloud.script for Azure. It points a route at the holder. It has run only against a stub of az.
#
#   cloud: {script: /etc/vipd/cloud-azure.sh RESOURCE_GROUP ROUTE_TABLE ROUTE THIS_HOSTS_IP}
#
# Setup:
#   create the route for the VIP, which must be outside the virtual network's range
#   enable IP forwarding on each VM's network interface
#   give each VM a managed identity with Microsoft.Network/routeTables/routes/read and write
#   on each host, as root: az login --identity
set -u
[ $# -eq 5 ] || { echo "usage: $0 RESOURCE_GROUP ROUTE_TABLE ROUTE THIS_HOSTS_IP status|claim" >&2; exit 2; }
group=$1 table=$2 name=$3 self=$4

# route runs a subcommand on the route, and leaves its output in $answer. az fails with 1, which would mean "elsewhere".
route() {
	answer=$(az network route-table route "$@" --resource-group "$group" --route-table-name "$table" --name "$name" --only-show-errors 2>&1) && return
	echo "$answer" >&2
	case $answer in
	*TooManyRequests* | *Throttled* | *RetryableError* | *AnotherOperationInProgress*) exit 75 ;;
	esac
	exit 2
}

case $5 in
status)
	route show --query "join(' ', [provisioningState, nextHopIpAddress || 'none'])" --output tsv
	[ "$answer" = "Succeeded $self" ]
	;;
claim) route update --next-hop-type VirtualAppliance --next-hop-ip-address "$self" --output none ;;
*) exit 2 ;;
esac
