package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/vip"
)

// Change is a setting that differs between two configurations.
type Change struct {
	// Key is the key in the file. An item of a list has its name or its address in brackets, as in
	// checks[appsvc].
	Key string `json:"key"`
	// From is the value before, To the value after the change; empty if there is none.
	From string `json:"from"`
	To   string `json:"to"`

	restart string // see [setting]
}

// Difference returns the changes from before to after: first changed and
// removed settings, then added ones, each in the order of the manual. Equal
// values in different notation are not changes. For an added or removed group,
// inherited and default settings are omitted.
func Difference(before, after *Config) []Change {
	var changes []Change
	was := before.settings()
	is := after.settings()
	wasByKey := byKey(was)
	isByKey := byKey(is)
	wasInherited := sync.OnceValue(before.inheritedSettings)
	isInherited := sync.OnceValue(after.inheritedSettings)
	for _, s := range was {
		if to, known := isByKey[s.key]; (to.text != s.text || to.secret != s.secret) && (known || !s.isIn(wasInherited())) {
			changes = append(changes, Change{Key: s.key, From: s.text, To: to.text, restart: to.restart}) // a group that goes needs no restart
		}
	}
	for _, s := range is {
		if _, known := wasByKey[s.key]; !known && s.text != "" && !s.isIn(isInherited()) {
			changes = append(changes, Change{Key: s.key, To: s.text})
		}
	}
	return changes
}

// inheritedSettings returns the settings that the groups would have from the top level, or by default.
func (c *Config) inheritedSettings() map[string]setting {
	var all []setting
	for _, g := range c.Groups {
		all = append(all, c.common(g.Group).settings()[1:]...)
	}
	return byKey(all)
}

// isIn reports whether all has the key of s with the same value.
func (s setting) isIn(all map[string]setting) bool {
	other, found := all[s.key]
	return found && other.text == s.text
}

// Obstacles returns a problem, with a hint, for each change that cannot be
// applied by a reload. It returns nil if all can.
func (c *Config) Obstacles(changes []Change) []Problem {
	var problems []Problem
	for _, change := range changes {
		if change.restart != "" {
			problems = append(problems, Problem{
				File: c.File,
				Message: fmt.Sprintf("%s can't change while vipd runs: it is %s, and %s in the file",
					change.Key, named(change.From), named(change.To)),
				Hint: change.restart,
			})
		}
	}
	return problems
}

func named(value string) string {
	if value == "" {
		return "not set"
	}
	return value
}

// setting is the value of one key, or of one item of a list, as text.
type setting struct {
	key, text string
	secret    string // a value that is compared, and for which text stands
	// restart is a hint on how to change the setting, if a reload cannot apply
	// it.
	restart string
}

// byKey returns the first setting with each key.
func byKey(all []setting) map[string]setting {
	index := make(map[string]setting, len(all))
	for _, s := range slices.Backward(all) {
		index[s.key] = s
	}
	return index
}

// settings lists all settings, those of the groups last. A group has only its own settings.
func (c *Config) settings() []setting {
	all := c.values()
	if c.Group != "" {
		all = c.ofGroup(all)
	}
	for _, group := range c.Groups {
		all = append(all, group.settings()...)
	}
	return all
}

// ofGroup returns the per-group settings among all, prefixed with the group's
// path.
func (c *Config) ofGroup(all []setting) []setting {
	path := "groups." + c.Group
	own := []setting{{key: path, text: "a group"}}
	keys := keysOfGroup()
	for _, s := range all {
		section, _, _ := strings.Cut(s.key, ".")
		section, _, _ = strings.Cut(section, "[")
		if s.key == "node.priority" {
			own = append(own, setting{key: path + ".priority", text: s.text, restart: s.restart})
		} else if slices.Contains(keys, section) {
			s.key = path + "." + s.key
			own = append(own, s)
		}
	}
	return own
}

// values lists the values of c without its groups, in the order of the keys. The settings of a
// holder are there on a witness too, and are empty.
func (c *Config) values() (all []setting) {
	for _, k := range keys() {
		if k.settings == nil {
			continue
		}
		for _, s := range k.settings(k.path, c) {
			s.restart = k.restart
			all = append(all, s)
		}
	}
	return all
}

func addressSettings(path string, c *Config) (all []setting) {
	if c.NoAddress {
		return []setting{{key: path, text: noAddress}}
	}
	locals := make(linkLocals)
	for _, a := range c.VIP.Addresses {
		ip := a.Prefix.Addr()
		if onAnotherLink := locals.add(a); onAnotherLink {
			ip = ip.WithZone(a.Interface)
		}
		all = append(all, setting{key: path + "[" + ip.String() + "]", text: addressText(a)})
	}
	return all
}

func checkSettings(path string, c *Config) (all []setting) {
	for _, h := range c.checksInFile() {
		all = append(all, setting{key: path + "[" + h.Name + "]", text: CheckText(h)})
	}
	return all
}

func choose(is bool, yes, no string) string {
	if is {
		return yes
	}
	return no
}

func listenText(a netip.AddrPort) string {
	if !a.IsValid() {
		return ""
	}
	return a.String()
}

func listText[T fmt.Stringer](items []T) string {
	texts := make([]string, 0, len(items))
	for _, item := range items {
		texts = append(texts, item.String())
	}
	return strings.Join(texts, ", ")
}

// commandText joins words, quoting them so that different commands never give
// the same text.
func commandText(words []string) string {
	texts := make([]string, 0, len(words))
	for _, word := range words {
		if strings.ContainsAny(word, " \"\\") || word == "" || strings.ContainsFunc(word, unicode.IsControl) {
			word = strconv.Quote(word)
		}
		texts = append(texts, word)
	}
	return strings.Join(texts, " ")
}

func addressText(a vip.Address) string {
	text := a.Prefix.String() + " on " + a.Interface
	if a.Label != "" {
		text += ", label " + a.Label
	}
	if a.Scope != "global" {
		text += ", scope " + a.Scope
	}
	if a.IgnoreCarrier {
		text += ", track_carrier false"
	}
	return text
}

func relayMode(r *vip.RelayConfig) string {
	if r == nil {
		return "false"
	}
	return choose(r.Direct, "direct", "true")
}

// CheckText explains a check in one line, without its name.
func CheckText(h health.Check) string {
	text := fmt.Sprintf("%s; interval %s, timeout %s, fall %d, rise %d", probeText(h.Probe), FormatDuration(h.Interval), FormatDuration(h.Timeout), h.Fall, h.Rise)
	if h.Weight != 0 {
		text += fmt.Sprintf(", weight %+d", h.Weight)
	}
	if h.Exclusive {
		text += "; exclusive"
	}
	if h.Holder {
		text += "; on the holder only"
	}
	if h.Holder || h.StartPeriod != 0 {
		text += ", start period " + FormatDuration(h.StartPeriod)
	}
	return text
}

func probeText(p health.Probe) string {
	text := p.String()
	var more []detail
	switch p := p.(type) {
	case health.Script:
		text = commandText(p.Command)
		more = []detail{{"user", p.User.Name}}
	case health.HTTP:
		text = "GET " + p.URL // with the query, so that a reload notices a change to it
		more = []detail{
			{"expect", listText(p.Expect)},
			{"body", p.Body},
			{"host", p.Host},
			{"ca", p.TLS.CA},
			{"server_name", p.TLS.ServerName},
			{"insecure", choose(p.TLS.Insecure, "true", "")},
			{"certificate", p.TLS.Certificate},
			{"key", p.TLS.Key},
		}
	}
	for _, d := range more {
		if d.value != "" {
			text += fmt.Sprintf(", %s %s", d.name, d.value)
		}
	}
	return text
}

// detail is a value that only some probes have.
type detail struct{ name, value string }
