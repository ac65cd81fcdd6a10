#!/bin/sh
# Example prepare script (hooks.prepare) for use with notify-gently.sh. It starts the service before
# the VIP moves here, while the old holder is still serving. The service must therefore be safe to
# run on two hosts at once, and must start without the VIP or a shared disk. If the switchover does
# not happen, the notify script stops it again.

SERVICE=apache2 # httpd on Red Hat and derivatives

[ "${3:-}" = PREPARE ] || {
	echo "this is a prepare script, it can't be called with ${3:-nothing}: use it as hooks.prepare only" >&2
	exit 1
}

nft 'table inet gently; delete table inet gently'
exec systemctl start "$SERVICE"
