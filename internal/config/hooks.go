package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config/drift"
)

const defaultHookTimeout = 30 * time.Second // default for hooks.timeout

// hooks reads the operator's scripts and the values that the scripts get. The key fencing must have been read first.
func (r *reader) hooks(v value, c *Config) {
	m := r.mapping(v)
	c.Hooks.Instance = cmp.Or(c.Group, c.Name)
	c.Hooks.Priority = c.Node.Priority
	c.Hooks.Timeout = r.duration(m.get("timeout"), defaultHookTimeout, durationRange{100 * time.Millisecond, time.Hour})
	for i, a := range c.VIP.Addresses {
		c.Hooks.Addresses = append(c.Hooks.Addresses, a.Prefix.Addr().String())
		if i == 0 {
			c.Hooks.Interface = a.Interface
		}
	}
	if v.node == nil {
		return
	}
	r.section(m, c)
	if name, ok := r.text(m.get("instance")); ok {
		c.Hooks.Instance = name
		if name == "" || strings.ContainsFunc(name, unicode.IsControl) {
			r.wrongKind(m.get("instance"))
		}
	}
	r.hookCommands(m, c)
	r.places.user = m.get("user")
	r.places.fenceFailure = m.get("fence_failure")
	c.Hooks.User.Name = r.user(r.places.user)
	r.hooksAndFencing(m, c)
	if m.get("timeout").node != nil { // the file asks for a wait and a kill
		c.Hooks.Detach = false
	} else {
		c.Hooks.Overtime = c.Hooks.Notifies()
	}
}

// hookCommands reads the keys of hooks that name a script.
func (r *reader) hookCommands(m mapping, c *Config) {
	r.places.hooks = make(map[string]value)
	command := func(name string) []string {
		v := m.get(name)
		r.places.hooks[name] = firstWord(v)
		return r.command(v)
	}
	for _, state := range hooks.States() {
		if words := command(strings.ToLower(state)); words != nil {
			if c.Hooks.States == nil {
				c.Hooks.States = make(map[string][]string)
			}
			c.Hooks.States[state] = words
		}
	}
	c.Hooks.Notify = command("notify")
	c.Hooks.Prepare = command("prepare")
	c.Hooks.Fence = command("fence")
	c.Hooks.Event = command("event")
	// Something has to start the service, unless the section is there only for the events or for a fence agent.
	startsService := len(c.Hooks.States) > 0 || len(c.Services) > 0
	hasOtherUse := m.get("event").node != nil || (c.Hooks.Agent != nil && m.get("fence_failure").node != nil)
	needsService := m.get("prepare").node != nil || m.get("fence").node != nil
	if !startsService && (needsService || !hasOtherUse) {
		r.required(m, "notify")
	}
}

// hookTimeoutValue leaves the overtime out, since hosts agree if their limits for the other states do.
func hookTimeoutValue(c *Config) drift.Value {
	return textValue(FormatDuration(cmp.Or(c.Hooks.Timeout, defaultHookTimeout)))
}

// hookTimeoutText tells the default from a setting of the same value.
func hookTimeoutText(c *Config) string {
	isSetToDefault := c.Hooks.Timeout == defaultHookTimeout && c.Hooks.Notifies() && !c.Hooks.Overtime
	return hookTimeoutValue(c).Text + choose(isSetToDefault, ", also for MASTER", "")
}

// hooksAndFencing rejects the keys of hooks that contradict fencing, or need it.
func (r *reader) hooksAndFencing(m mapping, c *Config) {
	fence := m.get("fence")
	key := choose(fence.node != nil, "fence", "fencing") // the one that the messages blame
	if fence.node == nil && c.Hooks.Agent == nil {
		r.requires(m.get("fence_failure"), "fence or a fence agent")
		if !c.Fences() {
			return
		}
	}
	if fence.node != nil && c.Hooks.Agent != nil {
		r.refuse(value{path: fence.path, at: fence.key}, "keep one of them", "cannot be used together with a fence agent")
	}
	if c.StopLast {
		r.refuse(m.get("stop_last"), "remove stop_last, or remove "+key+" if the hosts share no storage",
			"lets the service run on two hosts at once, and %s is for services that must not", key)
	}
	if c.Hooks.IgnoreFailure {
		r.refuse(m.get("ignore_failure"), "remove ignore_failure, and end the scripts with exit 0 where a failure is harmless",
			"would hide a failed stop, after which %s must run", key)
	}
	if c.Hooks.Detach {
		r.refuse(m.get("detach"), "remove detach, and set a timeout that suits the slowest script",
			"lets a script go on after the VIPs have moved, and %s is for services that must not run on two hosts", key)
	}
}

// requires rejects v, if it is set, because it has no effect without the key
// other.
func (r *reader) requires(v value, other string) {
	if v.node != nil {
		_, name := keyAt(v.path).split()
		r.refuse(v, fmt.Sprintf("add %s, or remove %s", other, name), "has no effect without %s", other)
	}
}

// firstWord returns v positioned at the first word of the command.
func firstWord(v value) value {
	if v.node != nil && v.node.Kind == yaml.SequenceNode && len(v.node.Content) > 0 {
		v.at = place(v.node.Content[0])
	}
	return v
}

// command reads a program and its arguments from a string or a list. No shell
// runs the command, so a string with shell syntax is rejected.
func (r *reader) command(v value) []string {
	if !r.given(v) {
		return nil
	}
	words := r.words(v)
	if len(words) == 0 {
		return nil
	}
	zero := func(word string) bool { return strings.ContainsRune(word, 0) }
	if problem := badPath(words[0]); problem != "" {
		r.refuse(firstWord(v), "write the absolute path of the program, for example "+keyAt(v.path).example, "%s %s", quote(words[0]), problem)
	} else if slices.ContainsFunc(words, zero) {
		r.refuse(v, "remove it; a program cannot receive one", "an argument contains a zero byte")
	}
	words[0] = filepath.Clean(words[0])
	return words
}

// words returns nil if it has reported a problem.
func (r *reader) words(v value) []string {
	if v.node.Kind == yaml.SequenceNode {
		return r.listedWords(v)
	}
	text, ok := r.text(v)
	if !ok {
		return nil
	}
	if i := strings.IndexAny(text, "'\"\\`$&|;<>()*?[]{}\n"); i >= 0 {
		_, name := keyAt(v.path).split()
		r.refuse(v, fmt.Sprintf(`write the arguments as a list: %s: ["/bin/sh", "-c", %s]`, name, strconv.Quote(text)),
			"%s means something to a shell, but no shell runs this", quote(text[i:i+1]))
		return nil
	}
	words := strings.Fields(text)
	if len(words) == 0 {
		r.wrongKind(v)
	}
	return words
}

func (r *reader) listedWords(v value) []string {
	items := r.list(v)
	if len(items) == 0 {
		r.refuse(v, "write, for example, "+keyAt(v.path).assignment(), "the list is empty")
	}
	var words []string
	for _, item := range items {
		if word, ok := r.text(item); ok {
			words = append(words, word)
		}
	}
	if len(words) < len(items) {
		return nil
	}
	return words
}
