#!/bin/sh
# Only for the rpm, whose /etc/vipd/vipd.yaml belongs to this group.
getent group vipd >/dev/null || groupadd --system vipd
