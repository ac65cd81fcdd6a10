#!/bin/sh
# Example event script (hooks.event) that posts events to a Slack, Teams or Mattermost webhook.
#
# vipd calls it asynchronously for each event listed under "Events" in monitoring.md, so a slow or
# broken webhook never delays a failover. Each host reports what it observes, so several hosts may
# report the same move.
#
# VIPD_EVENT is the kind of event, VIPD_REASON the message, and VIPD_JSON the whole event.

# The URL is a secret, so keep it off the command line. Put it in this file, with mode 600, as:
# url = "https://hooks.example.org/…"
WEBHOOK="/etc/vipd/webhook"

case "${VIPD_EVENT:-}" in
holder_changed | hook_failed | cannot_hold | address_conflict | disk_hangs | member_silent) ;;
"") echo "this is an event script: use it as hooks.event only" >&2 && exit 1 ;;
*) exit 0 ;; # other events need no alert
esac

text=$(printf '%s: %s' "$(uname -n)" "$VIPD_JSON" | sed 's/[\\"]/\\&/g') # escape the event for use in a JSON string
printf '{"text": "%s"}' "$text" |
	curl --config "$WEBHOOK" --silent --show-error --fail --max-time 10 --output /dev/null \
		--header 'Content-Type: application/json' --data-binary @-
