#!/bin/sh
# Example notify script that runs the web server only on the host that holds the VIP. It must be
# idempotent: it may be called twice with the same state. Its output goes to vipd's log.
#
# The arguments are keepalived's: INSTANCE, the name, the state and the priority. The environment
# also has VIPD_STATE, VIPD_PREVIOUS, VIPD_TERM, VIPD_REASON, VIPD_ADDRESSES, VIPD_INTERFACE and
# VIPD_LEADER.
# A script that only starts and stops units can be replaced by "services" in vipd.yaml.

SERVICE=apache2

# Red Hat and derivatives call Apache httpd.
if [ "$SERVICE" = apache2 ] && ! systemctl cat apache2.service >/dev/null 2>&1 && systemctl cat httpd.service >/dev/null 2>&1; then
	SERVICE=httpd
fi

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
