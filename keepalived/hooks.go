package keepalived

import (
	"cmp"
	"slices"
	"strings"

	"github.com/vipd/vipd/keepalived/internal/command"
)

// notification is a notify line that keepalived runs.
type notification struct {
	command.Command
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
	for _, key := range []string{"master", "backup", "fault", "stop", "notify"} {
		found := s.notifications(key)
		if len(found) == 0 {
			continue
		}
		all = append(all, found...)
		if first := found[0]; len(found) == 1 && (key != "notify" || first.kind == "INSTANCE") {
			hooks.set(key, commandValue(first.Argv()), first.line)
			if key == "notify" {
				s.notifyArguments(hooks, first)
			}
		} else {
			hooks.set(key, s.batch(key, found), first.line)
		}
	}
	if len(all) > 0 {
		hooks.set("ignore_failure", true, nil)
		s.hookUser(hooks, all)
	}
	s.mail(hooks)
	if len(hooks.Content) > 0 {
		s.set("hooks", hooks, nil)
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
		if n.Command, err = command.Parse(n.line.Raw); err != nil {
			n.line.dropped("keepalived does not run it, because %v", err).review()
			continue
		}
		if len(n.Extra) > 0 && strings.ContainsAny(n.Extra[0], "/<>&|:") {
			n.line.dropped("keepalived does not run it, because it reads %q as a user: an argument belongs within the quotes, "+
				"and a remark after a #", n.Extra[0]).review()
			continue
		}
		if key == "master" || key == "notify" {
			n.line.changed("hooks.%s: vipd waits for it, and kills it after 30s; as in keepalived, a failure does not move the VIP", key)
		}
		explainCommand(n.line, n.Command, "hooks."+key)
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
	var b command.Batch
	for i, n := range scripts {
		if key != "notify" {
			b.Add(n.Command)
		} else {
			b.AddNotify(n.Command, n.kind, n.name, n.priority)
			if n.kind == "INSTANCE" && slices.ContainsFunc(s.trackers, isWeighted) {
				n.line.changed("its fourth argument is always %d", n.priority)
			}
		}
		if i+1 < len(scripts) {
			n.line.changed("the next script of the group waits for it")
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
