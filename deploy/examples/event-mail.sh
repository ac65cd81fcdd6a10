#!/bin/sh
# Event script (hooks.event) that mails state changes, failures and a critical status through this host's sendmail.
# It is installed as /usr/share/vipd/event-mail.sh, where `vipd import` expects it for smtp_alert:
#
#   hooks:
#     event: /usr/share/vipd/event-mail.sh [-f SENDER] [-n] RECIPIENT…
#
# With -n, a change to FAULT is not mailed. Each host reports what it observes.
#
# Messages contain text from other members and from scripts. It goes only into the body, and sendmail
# takes the recipients from its arguments, so that text can add neither a header nor a recipient.
set -eu
export LC_ALL=C PATH="$PATH:/usr/sbin:/usr/lib"

sender='' faults=yes
while getopts f:n option; do
	case $option in
	f) sender=$OPTARG ;;
	n) faults=no ;;
	*) exit 2 ;;
	esac
done
shift $((OPTIND - 1))
if [ -z "${VIPD_EVENT:-}" ] || [ $# -lt 5 ]; then
	echo "use this script as hooks.event, with the recipients as its arguments" >&2
	exit 2
fi

# vipd appends INSTANCE, the instance's name, EVENT and the priority. Keep only the recipients.
left=$#
for word; do
	shift
	[ $left -le 4 ] || set -- "$@" "$word"
	[ $left -ne 3 ] || instance=$word
	left=$((left - 1))
done

case $VIPD_EVENT in
state_changed)
	# Quotes within JSON strings are escaped, so no message can imitate this key.
	state=$(printf '%s\n' "$VIPD_JSON" | sed -n 's/.*[{,]"state":"\([A-Z]*\)".*/\1/p')
	[ "$state.$faults" != FAULT.no ] || exit 0
	subject="Entering $state state"
	;;
status_critical)
	subject="CRITICAL: $(printf '%s\n' "$VIPD_JSON" | sed -n 's/.*[{,]"code":"\([a-z_]*\)".*/\1/p')"
	;;
hook_failed | unit_failed | cannot_hold | address_conflict | disk_hangs | member_silent) subject=$VIPD_EVENT ;;
*) exit 0 ;; # other events need no alert
esac

# header prints one line of printable ASCII.
header() { printf '%s' "$1" | tr -c ' -~' '?' | fold -w 900 | head -n 1 | tr -d '\n' && echo; }

{
	[ -z "$sender" ] || header "From: $sender"
	header "To: $(printf '%s, ' "$@" | sed 's/, $//')"
	header "Subject: [$(uname -n)] vipd instance $instance - $subject"
	printf '%s\n' 'Auto-Submitted: auto-generated' 'MIME-Version: 1.0' 'Content-Type: text/plain; charset=UTF-8' 'Content-Transfer-Encoding: 8bit' ''
	printf '%s\n\nVIPs: %s\n\n%s\n' "${VIPD_REASON:-}" "${VIPD_ADDRESSES:-}" "$VIPD_JSON" | tr -d '\000-\010\013-\037' | fold -s -w 900
} | sendmail -i ${sender:+-f "$sender"} -- "$@"
