#!/bin/sh
# Example notify script that moves a web server without failed requests in a switchover. Use it with
# prepare-gently.sh, which starts the server on the successor first. The service must therefore be
# safe to run on two hosts at once.
#
# When leaving MASTER, it drops new connections to the VIPs, gives open ones a moment to finish, and
# then stops the service. A client whose SYN was dropped retransmits it and reaches the successor.
# It needs nft and ss (packages nftables and iproute2). With keepalived, list the VIPs here:
ADDRESSES=$VIPD_ADDRESSES
SERVICE=apache2 # httpd on Red Hat and derivatives
DRAIN_TIME=0.2  # seconds for open connections to finish; new ones wait as long. Idle connections use up the whole time

case "$3" in
MASTER)
	nft 'table inet gently; delete table inet gently'
	exec systemctl start "$SERVICE"
	;;
BACKUP | FAULT | STOP)
	elements='' connections=''
	for address in $ADDRESSES; do
		case "$address" in
		*:*) family=v6 source="[$address]" ;;
		*) family=v4 source=$address ;;
		esac
		elements="$elements add element inet gently $family { $address timeout 5s };"
		connections="$connections or src $source"
	done
	nft "table inet gently; flush table inet gently
		table inet gently {
			set v4 { type ipv4_addr; flags timeout; }
			set v6 { type ipv6_addr; flags timeout; }
			chain in {
				type filter hook input priority 0
				ip daddr @v4 tcp flags & (syn | ack) == syn drop
				ip6 daddr @v6 tcp flags & (syn | ack) == syn drop
			}
		}
		$elements"
	# shellcheck disable=SC2016 # the inner shell expands it
	timeout "$DRAIN_TIME" sh -c '
		while [ -n "$(ss -Htn state established state syn-recv state fin-wait-1 "$0")" ]; do sleep 0.001; done
	' "${connections# or }"
	exec systemctl stop --no-block "$SERVICE" # do not wait for it to stop
	;;
*)
	echo "unknown state: $3" >&2
	exit 1
	;;
esac
