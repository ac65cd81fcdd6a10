package config

import (
	"slices"
	"sync"
)

// key describes one key that a file may contain. The accepted keys, the hints, the parsing of plain values,
// inheritance by groups, [Difference] and [Config.Shared] all follow from this description.
type key struct {
	path    string // [] means any item of a list
	kind    string // the kind of the value, to complete "this is not …"
	example string
	scope   scope   // of a top-level key; nested keys have that of their section
	restart string  // how to change the value, if a reload cannot
	hosts   sharing // whether the value must agree between the hosts
	field
}

// scope says where a top-level key may appear.
type scope int

const (
	perHost    scope = iota // at the top level only
	holderOnly              // the same, and not on a witness
	perGroup                // in each group; at the top level it is for the default group
	inherited               // in each group, with the top-level value as the default
)

// Hints for settings that a reload cannot apply.
const (
	restart  = "run `vipd restart`"
	changeIt = "remove node.address, since a member knows its own; to give the host another, follow the steps " +
		"in /usr/share/doc/vipd/docs/hosts.md"
)

// keyTable caches [keys]. With sync.OnceValue, the keys' readers would form an initialization cycle.
var keyTable struct { //nolint:gochecknoglobals // never changed once built
	once sync.Once
	all  []key
}

// keys lists all valid keys. Hints and differences name them in this order. The caller must not modify the list.
func keys() []key {
	keyTable.once.Do(func() {
		keyTable.all = slices.Concat(
			nodeKeys(),
			clusterKeys(),
			comparisonKeys(),
			witnessKeys(),
			vipKeys(),
			failoverKeys(),
			serviceKeys(),
			checkKeys(),
			httpCheckKeys(),
			otherProbeKeys(),
			checkResultKeys(),
			notifyKeys(),
			otherHookKeys(),
			fencingKeys(),
			cloudKeys(),
			sandboxKeys(),
			probeKeys(),
			drillKeys(),
			adminKeys(),
			azureKeys(),
			logKeys(),
			pathKeys(),
			groupKeys(),
		)
	})
	return keyTable.all
}
