#!/bin/sh
# Does not start vipd, which needs the operator's configuration first. Does not restart it on
# upgrade either, because that moves the VIPs, unless /etc/vipd/restart-on-upgrade exists. vipd then
# hands over before it restarts.
set -e

if command -v systemd-sysusers >/dev/null; then
	systemd-sysusers vipd.conf
else
	getent group vipd >/dev/null || groupadd --system vipd
fi

# On first installation (dpkg: "configure" with no old version), copy the examples as a starting
# point. They are not conffiles, so an upgrade neither changes them nor prompts. The rpm, which
# never prompts, packages them instead.
case "$1:$2" in
configure:)
	mkdir -p /etc/vipd
	for file in vipd.yaml notify.sh check.sh; do
		example=/usr/share/doc/vipd/examples/$file
		[ -e "/etc/vipd/$file" ] || [ ! -e "$example" ] || cp -p "$example" /etc/vipd/
	done
	;;
esac

[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload
systemctl try-restart vipd-witness.service # moves no VIP and is back immediately

# Restart only if the other hosts keep quorum: more voters must be reachable than are needed
# ("voters=3;;2:" in the output).
spare() {
	compare=$(vipd status --check --config "$1" | sed -n 's/.* voters=\([0-9]*\);;\([0-9]*\):.*/\1 -gt \2/p')
	[ -n "$compare" ] && eval "[ $compare ]"
}

for unit in $(systemctl list-units --plain --no-legend --state=active vipd.service 'vipd@*.service' | cut -d ' ' -f 1); do
	instance=${unit#vipd@}
	if [ -e /etc/vipd/restart-on-upgrade ] && spare "/etc/vipd/${instance%.service}.yaml" && systemctl restart "$unit"; then
		echo "vipd: $unit runs the new version"
	else
		echo "vipd: the old version is still running; run on one host at a time: systemctl restart ${unit%.service}"
	fi
done
