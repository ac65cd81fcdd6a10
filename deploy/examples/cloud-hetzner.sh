#!/bin/sh
# Example cloud.script for Hetzner Cloud. It assigns a floating IP to the holder. It has run only against a stub.
#
#   cloud: {script: /etc/vipd/cloud-hetzner.sh /etc/vipd/hetzner.token FLOATING_IP_ID THIS_SERVERS_ID}
#   may_differ: [cloud.script.arguments]
#
# The file has an API token with write access, and mode 0600. List the floating IP in vip.addresses.
# A project may make 3,600 requests an hour. With the default interval, each host makes 120 for each group.
set -u
[ $# -eq 4 ] || { echo "usage: $0 TOKEN_FILE FLOATING_IP_ID THIS_SERVERS_ID status|claim" >&2; exit 2; }
token=$(cat "$1") || exit 2
url=${HCLOUD_ENDPOINT:-https://api.hetzner.cloud/v1}/floating_ips/$2 self=$3

# request leaves the response in $answer. The token goes through standard input, so that ps does not show it.
request() {
	answer=$(printf 'Authorization: Bearer %s\n' "$token" |
		curl --silent --show-error --max-time 20 --header @- --write-out '\n%{http_code}' "$@") || exit 2
	code=$(printf '%s' "$answer" | tail -n 1)
	case $code in 2??) return ;; esac
	echo "the API answers with status $code" >&2
	case $code in 409 | 423 | 429 | 5??) exit 75 ;; esac # busy or throttled: no other host would do better
	exit 2
}

case $4 in
status)
	request "$url"
	server=$(printf '%s' "$answer" | tr -d ' \t\r\n' | sed -nE 's/.*"server":([0-9]+|null)[,}].*/\1/p')
	[ -n "$server" ] || { echo "the answer names no server" >&2; exit 2; }
	[ "$server" = "$self" ]
	;;
claim) request --header 'Content-Type: application/json' --data "{\"server\": $self}" "$url/actions/assign" ;;
*) exit 2 ;;
esac
