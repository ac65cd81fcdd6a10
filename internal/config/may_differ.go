package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/hint"
)

// mayDiffer reads the keys in which the hosts are meant to differ. An entry may name a check or a group that only
// other hosts have, so only its form is validated.
func (r *reader) mayDiffer(v value) (entries []string) {
	if v.node == nil {
		return nil
	}
	for _, item := range r.list(v) {
		entry, ok := r.text(item)
		if !ok {
			continue
		}
		_, key := cutGroup(entry)
		if name := declaredName(key); !slices.Contains(comparableNames(), name) {
			advice := "write a key as `vipd diff` shows it, for example hooks.notify, or a section such as hooks"
			if near, found := hint.Nearest(name, comparableNames()); found {
				advice = "did you mean " + near + "?"
			}
			r.refuse(item, advice, "%s is not a key that the hosts compare", quote(entry))
		}
		entries = append(entries, entry)
	}
	return entries
}

// cutGroup splits groups.web.hooks into web and hooks. The group is "" if entry names none.
func cutGroup(entry string) (group, key string) {
	inGroup, found := strings.CutPrefix(entry, "groups.")
	if !found {
		return "", entry
	}
	group, key, _ = strings.Cut(inGroup, ".")
	return group, key
}

var (
	itemName       = regexp.MustCompile(`\[[^\[\]]*\]`)
	agentParameter = regexp.MustCompile(`(\]\.params)\.\w+$`)
)

// declaredName returns the name of a key in the key table: checks[].interval for checks[web].interval.
func declaredName(key string) string {
	return agentParameter.ReplaceAllString(itemName.ReplaceAllString(key, "[]"), "$1")
}

// comparableNames lists the keys that may_differ accepts. Those that belong to one host are among them, so that a
// file stays valid if a release stops comparing a key.
func comparableNames() (names []string) {
	for _, k := range keys() {
		if k.hosts.rule != partOfParent && !drift.Covers("groups", k.path) {
			names = append(names, k.path)
		}
		if k.kind == "a command" {
			names = append(names, k.path+drift.Arguments)
		}
	}
	return names
}

// mayDifferInGroup returns the entries that concern the group c: those without a group, and its own.
func (c *Config) mayDifferInGroup() (entries []string) {
	for _, entry := range c.mayDiffer {
		if group, key := cutGroup(entry); group == "" || group == c.Group {
			entries = append(entries, key)
		}
	}
	return entries
}
