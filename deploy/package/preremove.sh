#!/bin/sh
# Before removal, hand over the VIPs and remove vipd's kernel state. An upgrade (dpkg: "upgrade",
# rpm: 1) leaves vipd running.
set -e
case "$1" in
remove | deconfigure | 0) ;;
*) exit 0 ;;
esac
if command -v systemctl >/dev/null; then
	systemctl disable --quiet vipd.service vipd@.service vipd-witness.service || true # also works in an image that is not booted
fi
if [ -d /run/systemd/system ]; then
	systemctl stop vipd.service 'vipd@*.service'
	systemctl stop 'vipd-scripts*.socket' 'vipd-scripts*.service' vipd-close.service 'vipd-close@*.service' vipd-witness.service
fi
# This fails and removes nothing if a daemon is running outside systemd, as in a container.
for file in /etc/vipd/*.yaml; do
	[ ! -e "$file" ] || vipd release --config "$file" || true
done
for lock in /run/vipd/*.sock.lock; do
	socket=${lock%.lock}
	if [ -e "$lock" ] && vipd release --socket "$socket"; then rm -f "$socket" "$socket".*; fi
done
rm -rf /run/vipd-scripts
if [ -d /run/vipd ]; then rmdir --ignore-fail-on-non-empty /run/vipd; fi
