#!/bin/sh
# A purge (dpkg) also removes the cluster state (this host's identity, votes and log), the
# configuration and the user.
set -e
case "$1" in
purge)
	rm -rf /var/lib/vipd /etc/vipd /run/vipd /var/lib/vipd-witness /var/lib/private/vipd-witness
	rm -rf /sys/fs/bpf/vipd || :
	if getent passwd vipd >/dev/null; then userdel vipd; fi
	if getent group vipd >/dev/null; then groupdel vipd; fi
	;;
esac
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
fi
