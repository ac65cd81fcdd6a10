#!/bin/sh
# Example fence script (hooks.fence) for Azure VMs. It powers off the previous holder's VM, and
# exits with 0 only once Azure reports that it is off. vipd runs it on the new holder before
# starting the service. The VM stays off until an operator starts it.
#
# It does not use "az vm restart", because a restarted VM has the same power state as before, so the
# restart could not be confirmed.
#
# Setup, once on each host, as root:
#   install the Azure CLI: https://aka.ms/azure-cli
#   give the VM a managed identity with only these permissions on the cluster's VMs:
#     Microsoft.Compute/virtualMachines/read
#     Microsoft.Compute/virtualMachines/instanceView/read
#     Microsoft.Compute/virtualMachines/powerOff/action
#   az cloud set --name AzureChinaCloud   in Azure China only
#   az login --identity
#   test it on a VM that may be powered off: VIPD_OLD_HOLDER=vm3 ./fence-azure.sh INSTANCE vipd FENCE 100
#
# Set hooks.timeout a few seconds above WAIT: powering off a VM can take a minute.
#
# The arguments are those of a notify script, with the state FENCE. VIPD_OLD_HOLDER is the member to
# fence.

RESOURCE_GROUP= # <- the resource group of the VMs
SUBSCRIPTION=   # name or ID of their subscription; empty: the login's default
WAIT=90         # timeout in seconds

# Set to yes if Azure may delete the VMs, as with spot VMs and scale sets. A missing VM then counts
# as off. Test the script with each member's name first: a wrong name looks like a deleted VM.
DELETED_IS_OFF=no

# With examples/unprivileged.conf the script cannot read /root. Log in as the user vipd, and use the
# same configuration directory for the login and here:
# export AZURE_CONFIG_DIR=/var/lib/vipd/azure

# vm_of prints the name of a member's VM. Add a line for each VM that is not named like its member.
vm_of() {
	case "$1" in
	# vm1) echo production-web-1 ;;
	*) echo "$1" ;;
	esac
}

fail() {
	echo "$1" >&2
	exit 1
}

# vm runs an "az vm" subcommand on the VM.
vm() {
	verb="$1"
	shift
	az vm "$verb" --resource-group "$RESOURCE_GROUP" --name "$machine" --only-show-errors \
		${SUBSCRIPTION:+--subscription "$SUBSCRIPTION"} "$@"
}

power_state() {
	vm get-instance-view --query "instanceView.statuses[?starts_with(code, 'PowerState/')].code | [0]" --output tsv
}

[ "${3:-}" = FENCE ] || fail "this is a fence script, it can't be called with ${3:-nothing}: use it as hooks.fence only"
[ -n "${VIPD_OLD_HOLDER:-}" ] || fail "VIPD_OLD_HOLDER is empty: nobody is named who could be fenced"
[ -n "$RESOURCE_GROUP" ] || fail "RESOURCE_GROUP is not set: write the group of the machines at the top of $0"
command -v az >/dev/null || fail "the Azure CLI (az) is not installed on this host: https://aka.ms/azure-cli"

machine=$(vm_of "$VIPD_OLD_HOLDER")
end=$(($(date +%s) + WAIT))
asked=
echo "powering off $machine in $RESOURCE_GROUP"
while :; do
	# --skip-shutdown cuts the power without asking the guest, which may be hung. If Azure refuses
	# (because another operation is running, say), retry until the timeout.
	[ -n "$asked" ] || { vm stop --skip-shutdown --no-wait && asked=yes; }
	if ! state=$(power_state); then
		state="not known"
		if [ "$DELETED_IS_OFF" = yes ] && power_state 2>&1 | grep -qF '(ResourceNotFound)'; then
			echo "$machine is deleted"
			exit 0
		fi
		# Both the stop request and the query failed, so there is nothing to wait for.
		if [ -z "$asked" ]; then
			az account show >/dev/null 2>&1 || fail "$machine is not fenced: az is not logged in; as root: az login --identity"
			fail "$machine is not fenced: Azure refuses, see above; is there such a machine in $RESOURCE_GROUP (vm_of in $0), and may this login stop it?"
		fi
	fi
	case "$state" in
	PowerState/stopped | PowerState/deallocated)
		echo "$machine is off"
		exit 0
		;;
	esac
	[ "$(date +%s)" -lt "$end" ] || fail "$machine is not fenced: after $WAIT s its state is $state; look at it in the portal"
	sleep 5 # Azure lets a VM be read 12 times a minute
done
