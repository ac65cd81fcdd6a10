package compat_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/dirtylog"
	"github.com/vipd/vipd/election/downtime"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/test/compat"
	"github.com/vipd/vipd/test/testkit"
)

// The files in the directory content have all that the first host of each fixture reads from its disk. A value that
// changes there or goes is lost for users, so -update may only add.
func TestStoredDataOpensToTheSameContent(t *testing.T) {
	names := compat.Releases()
	for _, release := range compat.PairReleases() {
		for _, mode := range pair.Modes() {
			names = append(names, compat.PairFixture(release, mode))
		}
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			f := compat.Extract(t, name)
			d := dump{t: t}
			for _, reported := range append([]control.Status{f.Statuses[0]}, f.Statuses[0].Groups...) {
				d.addGroup(f, reported)
			}
			testkit.Golden(t, filepath.Join("content", name+".txt"), d.text.String())
		})
	}
}

// dump has one labelled JSON value in each line.
type dump struct {
	t    *testing.T
	text strings.Builder
}

func (d *dump) addGroup(f compat.Fixture, reported control.Status) {
	fmt.Fprintf(&d.text, "== group %q\n", reported.Group)
	state := f.StateOf(d.t, reported.Group)
	d.addState(state)
	add(d, "unreleased", dirtylog.Unreleased(state)...)
	add(d, "dirty", dirtylog.Records(state)...)
	for _, m := range state.Members {
		if failure := dirty.Untag(m.StopFailure); failure != "" {
			add(d, "failed stop on "+m.Name, failure)
		}
	}
	for _, c := range state.History {
		if code := events.LostCode(c.LostCode, c.Lost); code != "" {
			add(d, fmt.Sprint("lease lost before term ", c.Term), code)
		}
	}
	outages := downtime.Outages(state)
	ledger := new(downtime.Cache).Ledger(state).WithHistory(state.Review(time.Time{}))
	periods, total := ledger.Review(outages, time.Time{}, f.Time())
	compat.CheckDowntime(d.t, reported, periods)
	add(d, "outage", outages...)
	add(d, "downtime", periods...)
	add(d, "total downtime", total)
	d.addEventTypes(filepath.Join(f.GroupDir(reported.Group), "events.jsonl"))
}

// addState adds each field of the state, and each element of a list by itself.
func (d *dump) addState(state cluster.State) {
	text, err := json.Marshal(state)
	must(d.t, err)
	var fields map[string]json.RawMessage
	must(d.t, json.Unmarshal(text, &fields))
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		var elements []json.RawMessage
		if json.Unmarshal(fields[name], &elements) != nil {
			elements = []json.RawMessage{fields[name]}
		}
		add(d, name, elements...)
	}
}

// addEventTypes adds the number of events of each type, if the group has saved any.
func (d *dump) addEventTypes(pattern string) {
	files, err := filepath.Glob(pattern)
	must(d.t, err)
	for _, file := range files {
		saved, err := events.Read(strings.NewReader(testkit.Read(d.t, file)))
		must(d.t, err)
		counts := map[events.Type]int{}
		for _, e := range saved {
			counts[cmp.Or(events.Type(e.Type), events.EventType(e.Message))]++
		}
		add(d, "events", counts)
	}
}

func add[T any](d *dump, label string, values ...T) {
	for _, value := range values {
		text, err := json.Marshal(value)
		must(d.t, err)
		fmt.Fprintf(&d.text, "%s %s\n", label, text)
	}
}

// No fixture has these entries, which are the only evidence against a host in data without dirty records.
func TestStoredEntriesNameTheHoldersToFence(t *testing.T) {
	machine := cluster.NewMachine(nil)
	for i, step := range []struct{ entry, want string }{
		{`{"holder":{"to":"vm1","term":2},"by":{"id":"1","name":"vm1","address":"a:1"}}`, "vm1"},
		{`{"holder":{"to":"vm2","term":3},"by":{"id":"2","name":"vm2","address":"b:1"}}`, "vm1 vm2"},
		{`{"unstopped":{"id":"3","name":"vm3","address":"c:1"}}`, "vm1 vm3 vm2"},
		{`{"fenced":{"id":"1","name":"vm1","address":"a:1"},"term":3}`, "vm3 vm2"},
		{`{"released":true,"term":3}`, "vm3"},
	} {
		machine.Apply(&raft.Log{Index: uint64(i + 1), Type: raft.LogCommand, Data: []byte(step.entry)})
		var names []string
		for _, h := range dirtylog.Unreleased(machine.State()) {
			names = append(names, h.Name)
		}
		if got := strings.Join(names, " "); got != step.want {
			t.Errorf("after %s the unreleased holders are %q, want %q", step.entry, got, step.want)
		}
	}
}
