#!/bin/sh
# Does not start vipd, which needs the operator's configuration first. Does not restart it on
# upgrade either, unless /etc/vipd/restart-on-upgrade exists.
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
		if [ -e "/etc/vipd/$file" ] || [ ! -e "$example" ]; then continue; fi
		case $file in
		*.yaml) install -p -m 0640 -g vipd "$example" /etc/vipd/ ;; # the operator may add passwords
		*) cp -p "$example" /etc/vipd/ ;;                           # a script may run as any user
		esac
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

# "vipd restart" keeps the VIPs and the service. Beside a release that is too old, it refuses and says what to do.
restart() {
	command="vipd restart --config $1"
	# The new version may refuse a file that the old one runs with. This prints why.
	vipd check --config "$1" >/dev/null || return
	[ -e /etc/vipd/restart-on-upgrade ] && spare "$1" && $command
}

for unit in $(systemctl list-units --plain --no-legend --state=active vipd.service 'vipd@*.service' | cut -d ' ' -f 1); do
	instance=${unit#vipd@}
	if restart "/etc/vipd/${instance%.service}.yaml"; then
		echo "vipd: $unit runs the new version"
	else
		echo "vipd: if the old version is still running, run on one host at a time: $command"
	fi
done
