package drift

import (
	"maps"
	"slices"
	"strings"
)

// Side is one host in a comparison.
type Side struct {
	Host string
	Listing
}

// Difference is a setting on which the hosts do not agree.
type Difference struct {
	Key      string  `json:"key"`
	Intended bool    `json:"intended"` // may_differ lists the key on at least one host, and may cover it
	Hosts    []Entry `json:"hosts"`    // those to which the key applies
}

// Entry is the value of a setting on one host.
type Entry struct {
	Host string `json:"host"`
	Text string `json:"text"` // empty if the key is not set
	// Variant numbers the different values from 1, and is 0 if the key is not set. Equal texts can be different
	// variants, since a text leaves out what may be secret.
	Variant int `json:"variant"`
}

// On returns the entry of a host, if the key applies to it.
func (d Difference) On(host string) (Entry, bool) {
	i := slices.IndexFunc(d.Hosts, func(e Entry) bool { return e.Host == host })
	if i < 0 {
		return Entry{}, false
	}
	return d.Hosts[i], true
}

// Arguments ends an entry of may_differ that accepts other arguments of a command, but not another program or none.
const Arguments = ".arguments"

// HiddenArguments follows the program in the text of a command that has arguments.
const HiddenArguments = " …"

// IsInArguments reports whether the key is a command for which all hosts name the same program.
func (d Difference) IsInArguments() bool {
	program := func(e Entry) string { return strings.TrimSuffix(e.Text, HiddenArguments) }
	hasArguments := slices.ContainsFunc(d.Hosts, func(e Entry) bool { return program(e) != e.Text })
	hasOtherProgram := slices.ContainsFunc(d.Hosts, func(e Entry) bool { return program(e) != program(d.Hosts[0]) })
	return hasArguments && !hasOtherProgram
}

// isAcceptedBy reports whether an entry of may_differ covers d. declared is the key as the manual names it.
func (d Difference) isAcceptedBy(entry, declared string) bool {
	// The VIPs come before any entry: the election takes a host with other VIPs for unhealthy, whatever the files say.
	if d.IsInVIPs() {
		return false
	}
	if command, isOfArguments := strings.CutSuffix(entry, Arguments); isOfArguments {
		return (command == d.Key || command == declared) && d.IsInArguments()
	}
	return Covers(entry, d.Key) || Covers(entry, declared)
}

// Report is the comparison of all groups, as one host sees it.
type Report struct {
	Hosts       []string     `json:"hosts"` // those that were compared
	Skipped     []Skipped    `json:"skipped"`
	Differences []Difference `json:"differences"` // the keys of a named group begin with groups.NAME
}

// Skipped is a host whose settings were not all compared.
type Skipped struct {
	Host string `json:"host"`
	Why  string `json:"why"`
}

// Compare returns the differences between the listings of one group, sorted by key. If a host lacks an item of a
// list, such as checks[web], that is one difference, and not one for each of the item's keys.
func Compare(sides []Side) (found []Difference) {
	declared := make(map[string]string) // each key that is set somewhere, with its index in Listing.Settings
	settings := make([]map[string]Setting, len(sides))
	// All sides are read before a key is judged, since one host's may_differ is enough, and a host may lack a key.
	var mayDiffer []string
	for i, side := range sides {
		mayDiffer = append(mayDiffer, side.MayDiffer...)
		settings[i] = make(map[string]Setting)
		for name, all := range side.Settings {
			for _, s := range all {
				declared[s.Key] = name
				settings[i][s.Key] = s
			}
		}
	}
	unevenLists := make(map[string]bool)
	for _, key := range slices.Sorted(maps.Keys(declared)) {
		d := Difference{Key: key, Hosts: entries(key, declared[key], sides, settings)}
		if !slices.ContainsFunc(d.Hosts, func(e Entry) bool { return e.Variant != d.Hosts[0].Variant }) {
			continue
		}
		d.Intended = slices.ContainsFunc(mayDiffer, func(entry string) bool {
			return d.isAcceptedBy(entry, declared[key])
		})
		found = append(found, d)
		if list, _, _ := strings.Cut(key, "["); strings.HasSuffix(key, "]") {
			unevenLists[list] = true
		}
	}
	// The setting of a list itself, such as the order of services, must differ if the lists have other items. That
	// setting is dropped only now, since its key sorts before the keys of the items.
	return slices.DeleteFunc(found, func(d Difference) bool { return unevenLists[d.Key] })
}

// entries returns the values of one key. settings has those of each side by key.
func entries(key, declared string, sides []Side, settings []map[string]Setting) (all []Entry) {
	item, _, isInItem := strings.Cut(key, "].")
	var variants []Setting
	for i, side := range sides {
		_, applies := side.Settings[declared]
		_, hasItem := settings[i][item+"]"]
		if !applies || (isInItem && !hasItem) {
			continue
		}
		s, isSet := settings[i][key]
		if isSet && !slices.ContainsFunc(variants, s.agreesWith) {
			variants = append(variants, s)
		}
		all = append(all, Entry{Host: side.Host, Text: s.Text, Variant: 1 + slices.IndexFunc(variants, s.agreesWith)})
	}
	return all
}

// Covers reports whether key is section, or lies within it: hooks covers hooks.notify, and checks covers checks[web].
func Covers(section, key string) bool {
	rest, found := strings.CutPrefix(key, section)
	return found && (rest == "" || rest[0] == '.' || rest[0] == '[')
}
