package keepalived

import (
	"slices"
	"strconv"
)

// maxWeight is the greatest weight, as in keepalived.conf(5).
const maxWeight = 253

// tracker is an item of track_script, track_process, track_file or track_interface that keepalived acts on.
type tracker struct {
	list       string // the keyword of the list
	item       *statement
	definition *statement // the vrrp_script, vrrp_track_process or track_file; for an interface, item
	weight     int        // 0: a failure is a fault
	weightFrom *statement
	reverse    bool
	ofGroup    bool // it is in a vrrp_sync_group, not in an instance
}

func (t tracker) name() string { return t.item.keyword() }

func (t tracker) id() string { return t.list + " " + t.name() }

// ignore reports that the tracker does not become a check.
func (t tracker) ignore(why string, args ...any) {
	t.item.dropped(why, args...).review()
	t.definition.unused("no check uses it: see %s", t.item.where())
}

// ownTrackers returns the trackers in an instance. keepalived limits weights where the priority must not
// change: for the owner of an address, and in a sync group.
func (in *instance) ownTrackers(h *host) []tracker {
	fixed := in.sync != nil && len(in.sync.all("sync_group_tracking_weight", "global_tracking")) == 0
	var kept []tracker
	for _, t := range trackersIn(h, in.statement) {
		switch {
		case t.weight == 0:
		case fixed && t.list == "track_interface":
			t.weight = 0
			t.item.changed("a check without a weight: keepalived ignores the weight of an interface in a sync group")
		case t.list == "track_file" && t.weight == 1 && (fixed || in.priority == ownerPriority):
			t.weight = 0
			t.item.changed("a check without a weight: keepalived clears a file's default weight in a sync group and at priority 255")
		case fixed && t.list != "track_process":
			t.ignore("keepalived ignores a check with a weight in an instance of a sync group: track it in the vrrp_sync_group if it should count")
			continue
		case in.priority == ownerPriority:
			t.ignore("keepalived ignores a check with a weight at priority 255, which is the default with state MASTER")
			continue
		case in.sync != nil:
			t.item.changed("the weight applies to the whole group, not to this instance alone")
		}
		kept = append(kept, t)
	}
	return kept
}

// syncTrackers returns the trackers in a sync group. hasOwner says that one of its instances has
// priority 255.
func syncTrackers(h *host, sync *statement, hasOwner bool) []tracker {
	for _, s := range sync.all("sync_group_tracking_weight", "global_tracking") {
		s.taken("the weights of its instances are kept")
	}
	all := trackersIn(h, sync)
	for i := range all {
		t := &all[i]
		t.ofGroup = true
		if hasOwner && t.weight != 0 {
			t.weight = 0
			t.item.changed("a check without a weight: keepalived clears weights in a sync group with priority 255")
		}
	}
	return all
}

// trackersIn returns the valid items in the lists of an instance or a sync group.
func trackersIn(h *host, owner *statement) []tracker {
	var all []tracker
	seen := make(map[string]bool)
	for _, list := range owner.all("track_script", "track_process", "track_file", "track_interface") {
		list.taken("checks")
		for _, item := range list.block {
			t := tracker{list: list.keyword(), item: item, definition: item, weightFrom: item}
			if seen[t.id()] {
				item.dropped("it is in the list already")
			} else if t.resolve(h) && t.readOptions() {
				if t.list == "track_file" && t.weight < -maxWeight && !t.reverse { // a fault
					t.weight = 0
				}
				seen[t.id()] = true
				t.weight = min(max(t.weight, -maxWeight), maxWeight)
				all = append(all, t)
			}
		}
	}
	return all
}

// resolve finds the definition of a script, process or file, and the weight in it.
func (t *tracker) resolve(h *host) bool {
	block := map[string]string{"track_script": "vrrp_script", "track_process": "vrrp_track_process", "track_file": "track_file"}[t.list]
	if block == "" {
		return true
	}
	t.definition = h.defined[block+" "+t.name()]
	if t.definition == nil {
		t.item.dropped("there is no %s %s, so keepalived ignores it", block, t.name()).review()
		return false
	}
	if t.definition.Order > t.item.Order {
		t.ignore("keepalived ignores it, because %s %s is defined further down: move the definition up if the check should count", block, t.name())
		return false
	}
	t.weightFrom = t.definition.last("weight")
	byDefault := 0
	if t.list == "track_file" {
		byDefault = 1
	}
	t.weight = t.weightFrom.number(-maxWeight-1, maxWeight+1, byDefault)
	t.reverse = t.weightFrom.has("reverse")
	t.weightFrom.unused("overridden or ignored where it is tracked")
	return true
}

// readOptions reads "weight N [reverse|noreverse]" after the name. keepalived ignores an item with
// anything else there.
func (t *tracker) readOptions() bool {
	options := t.item.Words[1:]
	if len(options) == 0 {
		return true
	}
	if len(options) < 2 || options[0] != "weight" {
		t.ignore("keepalived ignores the line, because only a weight may follow the name: give each item its own line")
		return false
	}
	if n, err := strconv.Atoi(options[1]); err == nil && max(n, -n) <= maxWeight+1 {
		t.weight = n
		t.weightFrom = t.item
	} else {
		t.item.changed("without the weight %q, which keepalived ignores: it is not a number from -253 to 253", options[1]).review()
	}
	rest := options[2:]
	if len(rest) > 0 && slices.Contains([]string{"reverse", "noreverse"}, rest[0]) {
		t.reverse = rest[0] == "reverse"
		rest = rest[1:]
	}
	if len(rest) > 0 {
		t.item.changed("without %q, which keepalived ignores: give each item its own line", rest[0]).review()
	}
	return true
}

// distinct returns one tracker for each script, process and interface. As in keepalived, a tracker
// without a weight in an instance prevails, and otherwise that of the sync group.
func distinct(instances []*instance) []tracker {
	precedence := func(t tracker) int {
		switch {
		case t.ofGroup:
			return 1
		case t.weight == 0:
			return 2
		}
		return 0
	}
	var all []tracker
	index := make(map[string]int)
	for _, in := range instances {
		for _, t := range in.trackers {
			i, seen := index[t.id()]
			if !seen {
				index[t.id()] = len(all)
				all = append(all, t)
				continue
			}
			if precedence(t) > precedence(all[i]) {
				t, all[i] = all[i], t
			}
			if t.weight == all[i].weight && t.reverse == all[i].reverse {
				t.item.changed("one check for the whole group: see %s", all[i].item.where())
			} else {
				t.item.dropped("the group has one check for it, with the weight of %s", all[i].item.where())
			}
		}
	}
	return all
}
