package keepalived

import (
	"slices"
	"strings"
)

// mailHook is where the packages install deploy/examples/event-mail.sh.
const mailHook = "/usr/share/vipd/event-mail.sh"

// mail sets hooks.event if keepalived mails the state changes of an instance or the sync group.
func (s section) mail(hooks mapping) {
	globals := s.host.globals
	var alerts []*statement
	for _, owner := range s.owners() {
		for _, line := range []*statement{owner.last("smtp_alert"), globals.last("smtp_alert_vrrp"), globals.last("smtp_alert")} {
			if line.enabled() {
				alerts = append(alerts, line)
			}
			if !line.missing() {
				break
			}
		}
	}
	server := globals.last("smtp_server")
	recipients := mailAddresses(globals.items("notification_email"))
	if len(alerts) == 0 || server.missing() || len(recipients) == 0 {
		return
	}
	argv := []string{mailHook}
	from := globals.last("notification_email_from")
	if sender := mailAddresses([]*statement{from}); len(sender) == 1 && strings.Contains(sender[0], "@") {
		argv = append(argv, "-f", sender[0])
		from.taken("the sender in hooks.event")
	}
	if quiet := globals.last("no_email_faults"); !quiet.missing() {
		argv = append(argv, "-n")
		quiet.taken("the option -n in hooks.event")
	}
	hooks.set("event", commandValue(append(argv, recipients...)), alerts[0])
	for _, list := range globals.all("notification_email") {
		list.taken("the recipients in hooks.event")
		list.opaque = true
	}
	for _, line := range alerts {
		line.changed("hooks.event, which also mails failures, with other subjects")
	}
	server.changed("%s, from vipd's package, sends mail through the host's sendmail: install one that relays to this server, "+
		"such as postfix or msmtp-mta", mailHook).review()
}

// mailAddresses returns the addresses on some lines, without the names before them. A single word is a local user.
func mailAddresses(lines []*statement) (found []string) {
	for _, line := range lines {
		for _, word := range line.Words {
			if strings.HasPrefix(word, "//") {
				break
			}
			if i := strings.IndexByte(word, '<'); i >= 0 {
				word = word[i:]
			}
			word = strings.Trim(word, "<>,")
			isAddress := strings.Contains(word, "@") || len(line.Words) == 1
			if isAddress && word != "" && word[0] != '-' && !slices.Contains(found, word) {
				found = append(found, word)
			}
		}
	}
	return found
}
