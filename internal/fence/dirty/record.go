package dirty

import (
	"slices"
	"time"
)

// This file has the data that the cluster's log stores about the service: one record for each machine, with one run for
// each group whose service may be running there. A host is dirty for whatever its runs name.
//
// The host itself writes reports, which say what may run. Other hosts write proofs, which only remove runs. A tenure is
// the time for which one host has a group's lease in one term, and a run is identified by its group and that term.

// Record is what the cluster's log says about one machine. It outlasts groups and membership. Its JSON is stored.
type Record struct {
	Key string `json:"key"` // never changes: the member ID with which the host first wrote it
	// Number counts the writes. The log ignores a write without a higher one, and each writer adds 1 to the Number that it
	// has read. So every write is a compare-and-set, and a late one has no effect.
	Number uint64 `json:"number"`
	Report uint64 `json:"report"` // the Number of the host's own last write; later writes are proofs
	Writer
	// Runs is what may run on the host. The host is clean if it is empty.
	Runs []Run `json:"runs,omitempty"`
	// Tenures has, for each group with fencing, the last term in which the host has recorded a run. It stays after the
	// run has ended, and so shows that the host was keeping its record in that term: only then does a record without
	// runs prove a stop.
	Tenures map[string]uint64 `json:"tenures,omitempty"`
	// Presumed is the Number of the last proof that the host may know to be wrong: a confirmation, or an expired watchdog.
	Presumed uint64 `json:"presumed,omitempty"`
	// Former is the member ID that the machine had before it joined again.
	Former string `json:"former,omitempty"`
}

// Writer identifies the daemon that has written a record.
type Writer struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Address string `json:"address"`
	// Machine identifies the machine independently of its membership, so that a host that joins again finds its record.
	Machine string `json:"machine,omitempty"`
	// Boot identifies the boot of that machine; "" if it is unknown.
	Boot string `json:"boot,omitempty"`
	// Version is the daemon's version.
	Version string `json:"version"`
	// Process is a random name for one process of the daemon.
	Process string `json:"process"`
}

// owns reports whether r is about the host of w, which may have joined again under another ID. The address alone would
// not do: a replacement machine often gets the address of a host that is still dirty.
func (w Writer) owns(r Record) bool {
	return r.ID == w.ID || (len(r.Runs) > 0 && r.Address == w.Address && r.Machine == w.Machine)
}

// sameBoot reports whether the host is known not to have booted between two writers. Without a boot ID, only the same
// process shows that.
func (w Writer) sameBoot(o Writer) bool {
	return w.Process == o.Process || (w.Boot != "" && w.Boot == o.Boot)
}

// Run is what may run on a host for one group. It also describes what a holder wants to start.
type Run struct {
	Group string `json:"group"`          // "" is the default group
	Term  uint64 `json:"term,omitempty"` // of the group's last lease on that host
	// Service stands for what the hooks start. Addresses, some of the group's VIPs, identify it after a rename.
	Service   bool     `json:"service,omitempty"`
	Addresses []string `json:"addresses,omitempty"`
	// Items are the names of units and OCF resources. Hosts are those that have had the group meanwhile, or within
	// [rolloutTime] before.
	Items   []string `json:"items,omitempty"`
	Hosts   []string `json:"hosts,omitempty"`
	Failure string   `json:"failure,omitempty"` // why a stop has failed
	Left    bool     `json:"left,omitempty"`    // the group no longer looks after it on that host
	Serves  bool     `json:"serves,omitempty"`  // the host has the group's lease; only in an [Answer]
	// Watchdog is the timeout of the watchdog that resets the host if it loses the group's lease and does not stop the
	// run in time. Such a run is called guarded. It is 0 for a run without a watchdog.
	Watchdog time.Duration `json:"watchdog,omitempty"`
}

// The limits of a [Run], so that the records of all hosts fit into one call.
const (
	maxAddresses = 16
	maxFailure   = 300
)

// hookMark is among the Addresses of a run whose service a hook has started, so that only a hook can stop it.
const hookMark = "hook"

// hooked reports whether a hook has started the run's service.
func (r Run) hooked() bool { return slices.Contains(r.Addresses, hookMark) }

// serviceKey returns a name for the run's service that no item has.
func (r Run) serviceKey() string {
	if r.hooked() {
		return hookOf(r.Group)
	}
	return serviceOf(r.Group)
}

// serviceOf returns the key for a group's service, whose stop any change of role verifies.
func serviceOf(group string) string { return "/" + group }

// hookOf returns the key for a service that a hook has started, whose stop only a hook verifies.
func hookOf(group string) string { return "//" + group }

// empty reports whether the run names no resource, and so keeps nobody from starting.
func (r Run) empty() bool { return !r.Service && len(r.Items) == 0 }

// sameTenure reports whether two runs of a host began under the same lease.
func (r Run) sameTenure(o Run) bool { return r.Group == o.Group && r.Term == o.Term }

// blocks reports whether r, on another host, is a resource of want. Groups that have never shared a host may use the
// same name for different items.
func (r Run) blocks(want Run) bool {
	same := r.Group == want.Group
	sameService := r.Service && (same || overlap(r.Addresses, want.Addresses))
	// While its group looks after a run, the run blocks that group whatever it names, since the hosts' files may list
	// different items. A run that was left behind blocks only the resources that it names.
	if (same && !r.Left) || sameService {
		return true
	}
	return overlap(r.Items, want.Items) && (same || overlap(r.Hosts, want.Hosts))
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

// union returns the strings of both lists, sorted.
func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// filter returns a copy of the elements for which keep is true, or nil.
func filter[T Run | Record | string](all []T, keep func(T) bool) (kept []T) {
	for _, x := range all {
		if keep(x) {
			kept = append(kept, x)
		}
	}
	return kept
}

// firstFailure returns the first failed stop among runs, or "".
func firstFailure(runs []Run) string {
	for _, r := range runs {
		if r.Failure != "" {
			return r.Failure
		}
	}
	return ""
}
