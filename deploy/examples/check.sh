#!/bin/sh
# Example check script. Exit status 0 means that this host could serve. It runs on all hosts,
# including those where the service is stopped, so it tests a prerequisite and not the service:
# here, that the configuration is valid. To detect a dead service, use "services" or a check with
# "when: holder" (see vipd.yaml). In such a check, or if the service runs on all hosts, query it:
#
#   exec curl --silent --fail --max-time 1 --output /dev/null http://127.0.0.1/
#
# The environment has VIPD_STATE (MASTER once the MASTER hook has ended, else BACKUP, FAULT or
# STOP), VIPD_CHECK, VIPD_TERM, VIPD_LEADER, VIPD_ADDRESSES and VIPD_INTERFACE.
#
# For nginx, use "exec nginx -t -q". That test binds the addresses of the "listen" lines. If one of
# them is the VIP, it fails on every standby unless the sysctl net.ipv4.ip_nonlocal_bind (or
# net.ipv6.ip_nonlocal_bind) is 1. The nginx recipe in docs/recipes.md needs no such test.
#
# Some configuration tests need root's full rights, which a script lacks if vipd runs without root
# or with sandbox_scripts: "nginx -t" opens a log that another user owns, and "apache2 -t" reads TLS
# keys. Run such a test through systemd, with an interval of a minute. Put this in
# /etc/systemd/system/web-check.service:
#
#   [Service]
#   Type=oneshot
#   ExecStart=/usr/sbin/nginx -t -q
#
# and replace the code below with this (without root, also add the unit to 50-vipd.rules):
#
#   exec systemctl start web-check

if [ -e /etc/apache2/envvars ]; then
	. /etc/apache2/envvars
	export APACHE_RUN_DIR=/run APACHE_LOCK_DIR=/run # Apache's own directories exist only once it starts
	exec apache2 -t
fi
exec httpd -t # Red Hat and derivatives
