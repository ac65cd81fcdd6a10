package keepalived

import (
	"net/netip"
	"regexp"
	"strings"
)

// builtinCheck is a check that vipd performs without starting a program.
type builtinCheck struct {
	Key, Value string // in vipd.yaml
}

const (
	directory   = `^(?:/(?:usr/)?s?bin/)?`
	redirection = `(?: [12&]?> ?(?:/dev/null|&[12]))*$`
	quietFlag   = `(?: -q| --quiet)?`
)

var (
	// pgrep without -x matches a part of a name, and its operand is a regular expression.
	processCommand = regexp.MustCompile(directory + `(?:(?:killall(?: -q)? -0|pidof) (\w[\w.+-]*)|pgrep -x (\w[\w-]*))` + redirection)
	unitCheck      = regexp.MustCompile(directory + `systemctl` + quietFlag + ` is-active` + quietFlag + ` (\w[\w.@:-]*)` + quietFlag + redirection)
	unitType       = regexp.MustCompile(`\.(?:service|socket|target|mount|automount|swap|timer|path|slice|scope|device)$`)
	portCheck      = regexp.MustCompile(`^</dev/tcp/([^/]+)/(\d+)$`)
)

// Builtin returns the built-in check that tests what the command tests, if there is one. Such a check
// also works within the capabilities of vipd's unit.
func (c commandLine) Builtin() (builtinCheck, bool) {
	text := strings.Join(c.Words, " ")
	if len(strings.Fields(text)) != len(c.Words) {
		return builtinCheck{}, false
	}
	if m := processCommand.FindStringSubmatch(text); m != nil {
		return builtinCheck{"process", m[1] + m[2]}, true
	}
	if m := unitCheck.FindStringSubmatch(text); m != nil {
		if !unitType.MatchString(m[1]) {
			m[1] += ".service"
		}
		return builtinCheck{"unit", m[1]}, true
	}
	if m := portCheck.FindStringSubmatch(text); m != nil {
		if target, err := netip.ParseAddrPort(strings.Replace(m[1], "localhost", "127.0.0.1", 1) + ":" + m[2]); err == nil {
			return builtinCheck{"tcp", target.String()}, true
		}
	}
	return builtinCheck{}, false
}
