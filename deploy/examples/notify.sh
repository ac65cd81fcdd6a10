#!/bin/sh
# Example notify script that runs the web server only on the host that holds the VIP. It must be
# idempotent: it may be called twice with the same state. Its output goes to vipd's log.
#
# The arguments are keepalived's: INSTANCE, the name, the state and the priority. The environment
# also has VIPD_STATE, VIPD_PREVIOUS, VIPD_TERM, VIPD_REASON, VIPD_ADDRESSES, VIPD_INTERFACE and
# VIPD_LEADER.
# It can call systemctl, but otherwise runs in vipd.service's sandbox: docs/install.md, "Sandbox".

SERVICE=apache2 # httpd on Red Hat and derivatives

case "$3" in
MASTER)
	exec systemctl start "$SERVICE"
	;;
BACKUP | FAULT | STOP)
	exec systemctl stop "$SERVICE"
	;;
*)
	echo "unknown state: $3" >&2
	exit 1
	;;
esac
