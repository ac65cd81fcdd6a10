package keepalived

import (
	"cmp"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/diag"
)

// notification is a notify line that keepalived runs.
type notification struct {
	commandLine
	line     *statement
	kind     string // the first argument of notify: INSTANCE or GROUP
	name     string
	priority int
}

// hooks converts the notify scripts. keepalived starts the script for one state before the script for
// all states, as vipd does.
func (s section) hooks() {
	hooks := newMapping()
	var all []notification
	// The stop scripts are read ahead of their turn, since the hook for FAULT may run them too.
	stops := s.notifications("stop")
	for _, key := range []string{"master", "backup", "fault", "stop", "notify"} {
		found := s.notifications(key)
		all = append(all, found...)
		s.explainStop(key, found)
		switch {
		case key == "fault" && len(stops) > 0 && s.usesStopFile():
			hooks.set(key, faultOrStop(found, stops), stops[0].line)
		case len(found) == 0:
		case len(found) > 1, key == "notify" && found[0].kind != "INSTANCE":
			hooks.set(key, s.batch(key, found), found[0].line)
		default:
			hooks.set(key, commandValue(found[0].Argv()), found[0].line)
			if key == "notify" {
				s.notifyArguments(hooks, found[0])
			}
		}
	}
	if len(all) > 0 {
		hooks.set("ignore_failure", true, nil)
		hooks.set("detach", true, nil)
		// keepalived gives the VIP up before it starts a script. A script that talks to a hung service hangs too.
		hooks.set("stop_last", true, nil)
		s.hookUser(hooks, all)
	}
	s.mail(hooks)
	if len(hooks.Content) > 0 {
		s.set("hooks", hooks, nil)
	}
}

// faultOrStop returns the hook for FAULT on a host whose scripts have stopped keepalived. The file that replaces the
// stop fails a check, and then the stop scripts must run as they did.
func faultOrStop(faults, stops []notification) []string {
	commands := func(scripts []notification) (all []commandLine) {
		for _, n := range scripts {
			all = append(all, n.commandLine)
		}
		return all
	}
	return ifExists(diag.StopFile, commands(stops), commands(faults))
}

// explainStop marks the scripts that keepalived ran when a script stopped it, since vipd goes on running then.
func (s section) explainStop(key string, scripts []notification) {
	for _, n := range scripts {
		switch {
		case key == "stop" && s.usesStopFile():
			n.line.changed("hooks.fault runs this notify_stop while %s exists. "+
				"It does not run after `exit 1`, or if the host is in FAULT already", diag.StopFile).review()
		case key == "notify" && s.usesStopFile():
			n.line.changed("it gets FAULT instead of STOP when a script creates %s", diag.StopFile).review()
		}
		if (key == "stop" || key == "notify") && s.host.balances() {
			n.line.changed("if the keepalived for LVS is stopped, the hooks get FAULT instead of STOP").review()
		}
	}
}

// notifications returns the scripts of all instances and sync groups for a key of hooks.
func (s section) notifications(key string) []notification {
	keyword := "notify_" + key
	if key == "notify" {
		keyword = key
	}
	var found []notification
	for i, owner := range s.owners() {
		n := notification{line: owner.first(keyword), kind: "GROUP", name: owner.value()}
		if n.line.missing() {
			continue
		}
		if i < len(s.instances) {
			n.kind = "INSTANCE"
			n.priority = s.instances[i].priority
		}
		var err error
		if n.commandLine, err = parseCommand(n.line.Raw); err != nil {
			n.line.dropped("keepalived does not run it, because %v", err).review()
			continue
		}
		if len(n.Extra) > 0 && strings.ContainsAny(n.Extra[0], "/<>&|:") {
			n.line.dropped("keepalived does not run it, because it reads %q as a user: an argument belongs within the quotes, "+
				"and a remark after a #", n.Extra[0]).review()
			continue
		}
		explainCommand(n.line, n.commandLine, "hooks."+key)
		found = append(found, n)
	}
	return found
}

// notifyArguments makes vipd pass the arguments that keepalived passes to the one notify script.
func (s section) notifyArguments(hooks mapping, n notification) {
	if n.name != s.name {
		hooks.set("instance", n.name, nil)
	}
	if n.priority != s.rank || slices.ContainsFunc(s.trackers, isWeighted) {
		n.line.changed("its fourth argument is always %d", s.rank)
	}
}

// batch returns one hook for several scripts, or for a script that needs other arguments than vipd's.
func (s section) batch(key string, scripts []notification) []string {
	var b batch
	for _, n := range scripts {
		if key != "notify" {
			b.Add(n.commandLine)
		} else {
			b.AddNotify(n.commandLine, n.kind, n.name, n.priority)
			if n.kind == "INSTANCE" && slices.ContainsFunc(s.trackers, isWeighted) {
				n.line.changed("its fourth argument is always %d", n.priority)
			}
		}
	}
	return b.Argv()
}

// hookUser sets hooks.user. keepalived reads the word after a notify command as its user, but vipd has
// one user for all hooks of a group.
func (s section) hookUser(hooks mapping, scripts []notification) {
	global := s.host.globals.last("script_user")
	userOf := func(n notification) string {
		if len(n.Extra) > 0 {
			return n.Extra[0]
		}
		return cmp.Or(global.value(), "root")
	}
	chosen := scripts[max(slices.IndexFunc(scripts, func(n notification) bool { return len(n.Extra) == 0 }), 0)]
	user := userOf(chosen)
	from := global
	if len(chosen.Extra) > 0 {
		from = chosen.line
	}
	setUser(hooks, user, from)
	for _, n := range scripts {
		noteGroup(n.line, n.Extra)
		if userOf(n) != user {
			n.line.changed("it runs as %s, like all hooks of the group", user).review()
		}
		if len(n.Extra) > 0 && n.Extra[0] != "root" {
			n.line.changed("keepalived reads %q as a user, and skips the script if there is none; an argument belongs within the quotes", n.Extra[0]).review()
		}
	}
}
