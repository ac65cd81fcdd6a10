#!/bin/sh
# DRBD's fence-peer handler; see vipd.yaml. DRBD calls it before a host writes without its peer: when a primary loses
# the connection, and when a host is promoted without one.
#
# It switches the peer off. After its next boot, the peer's disk is not UpToDate until the two have met, so DRBD refuses
# to promote it. Never exit with success while the peer may still run: it would count its stale disk as up to date.
#
# None of DRBD's own handlers fits. crm-fence-peer.sh and stonith_admin-fence-peer.sh need Pacemaker, and rhcs_fence
# needs cman. outdate-peer.sh reports a peer that SSH cannot reach as down, although it may still run.
PATH=/usr/sbin:/usr/bin:/sbin:/bin
peer_is_down=5

# Only the tools for DRBD 8 set DRBD_PEER. With DRBD 9, this handler always fails.
case $DRBD_PEER in
vm1) bmc=10.11.12.101 ;;
vm2) bmc=10.11.12.102 ;;
*) exit 1 ;;
esac

# Only the holder may do that. A primary that is cut off would otherwise switch its successor off.
switch_peer_off() {
	[ "$(vipd leader)" = "$(uname -n | cut -d . -f 1)" ] || return 1
	{ cat /etc/vipd/fence.key && printf '\nip=%s\naction=off\n' $bmc; } | fence_ipmilan
}

drbdadm dstate "$DRBD_RESOURCE" | grep -q ^UpToDate || exit 1
until switch_peer_off; do
	# A primary's writes wait meanwhile. A promotion fails, and vipd repeats it.
	[ "$(drbdadm role "$DRBD_RESOURCE")" = Primary/Unknown ] || exit 1
	sleep 1
done
exit $peer_is_down
