#!/bin/sh
# Example prepare script (hooks.prepare). Before a switchover, vipd runs it on the successor and
# waits for it, while the old holder is still serving. Work done here adds no downtime.
#
# Use it for slow steps that are safe on two hosts at once: check that the service could start,
# start its dependencies, warm the page cache. It must not start the service itself, mount a shared
# disk or bind the VIP, because the holder still has all three. The switchover may be aborted, so do
# nothing that would have to be undone.
#
# With sandbox_scripts or without root, it can read only its user's files and world-readable ones,
# and must start services through systemd.
#
# The arguments are those of a notify script, with the state PREPARE.

NEEDS="memcached"  # space-separated units that the service needs and that may run on all hosts
CONTENT="/var/www" # read once, so that it is cached when the first clients arrive

[ "${3:-}" = PREPARE ] || {
	echo "this is a prepare script, it can't be called with ${3:-nothing}: use it as hooks.prepare only" >&2
	exit 1
}

# Fail now, and not after the service has been stopped on the holder.
/etc/vipd/check.sh || exit 1

# shellcheck disable=SC2086 # several names
systemctl start $NEEDS || exit 1

find "$CONTENT" -type f -exec cat {} + >/dev/null
