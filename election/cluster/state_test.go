package cluster

import (
	"bytes"
	"encoding/json"
	"io"
	"runtime/metrics"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/internal/diag"
)

func TestTheStateRemembersWhoHeldAndWhy(t *testing.T) {
	s := State{}
	for _, c := range []Command{
		{Holder: &Change{To: "vm1", Term: 2, Reason: "the first holder"}},
		{Holder: &Change{To: "vm1", Term: 2, Reason: "told twice"}},
		{Intent: &Intent{Term: 2, Reason: "asked for by an operator"}},
		{Holder: &Change{To: "vm2", Term: 3, Reason: "vm1 was unreachable for 500ms"}},
		{Holder: &Change{To: "vm3", Term: 5, Reason: "vm2 was unreachable for 500ms"}}, // the intent was for term 3
		{Intent: &Intent{Term: 6, Reason: "a witness"}},                                // was elected after vm3, and never held
		{Holder: &Change{To: "vm2", Term: 7, Reason: "vm3 was unreachable for 500ms"}},
	} {
		s = s.Apply(c)
	}
	want := History{
		{To: "vm1", Term: 2, Reason: "the first holder"},
		{From: "vm1", To: "vm2", Term: 3, Reason: "asked for by an operator", ReasonCode: diag.ReasonHolder, Planned: true},
		{From: "vm2", To: "vm3", Term: 5, Reason: "vm2 was unreachable for 500ms"},
		{From: "vm3", To: "vm2", Term: 7, Reason: "vm3 was unreachable for 500ms"},
	}
	if diff := cmp.Diff(want, s.History); diff != "" {
		t.Errorf("history (-want +got):\n%s", diff)
	}
	for term := uint64(10); term < 200; term++ {
		s = s.Apply(Command{Holder: &Change{To: "vm1", Term: term}})
	}
	if len(s.History) != historySize || s.History[historySize-1].Term != 199 {
		t.Errorf("%d changes are kept, the last of term %d", len(s.History), s.History[len(s.History)-1].Term)
	}
}

func TestWhomAHolderHasToFence(t *testing.T) {
	at := func(name string) *Holder { return &Holder{"id-" + name, name, "address-" + name} }
	holds := func(name string, term uint64, by *Holder) Command {
		return Command{Holder: &Change{To: name, Term: term}, By: by}
	}
	released := func(term uint64) Command { return Command{Released: true, Term: term} }
	idle := func(name string, term uint64) Command {
		return Command{Holder: &Change{To: name, Term: term}, Idle: true}
	}
	has := func(addresses ...string) Command {
		return Command{Member: &Member{ID: "id-a", Name: "a", Address: "address-a", Addresses: addresses}}
	}
	tests := map[string]struct {
		commands []Command
		want     []string // ids
	}{
		"the first holder":  {[]Command{holds("a", 1, at("a"))}, nil},
		"one that was lost": {[]Command{holds("a", 1, at("a")), holds("b", 2, at("b"))}, []string{"id-a"}},
		"one that let go":   {[]Command{holds("a", 1, at("a")), released(1), holds("b", 2, at("b"))}, nil},
		"one that left by plan and did not say that it let go": {
			[]Command{holds("a", 1, at("a")), {Intent: &Intent{Term: 1}}, holds("b", 2, at("b"))}, []string{"id-a"},
		},
		"and another one led in between": {[]Command{holds("a", 1, at("a")), released(1), holds("b", 5, at("b"))}, nil},
		"itself":                         {[]Command{holds("a", 1, at("a")), holds("a", 2, at("a"))}, nil},
		"two that were lost": {
			[]Command{holds("a", 1, at("a")), holds("b", 2, at("b")), holds("c", 3, at("c"))}, []string{"id-a", "id-b"},
		},
		"one of them holds": {[]Command{holds("a", 1, at("a")), holds("b", 2, at("b")), holds("a", 3, at("a"))}, []string{"id-b"}},
		"one was fenced": {
			[]Command{holds("a", 1, at("a")), holds("b", 2, at("b")), {Fenced: at("a"), Term: 2}, holds("c", 3, at("c"))},
			[]string{"id-b"},
		},
		"too late": {
			[]Command{holds("a", 1, at("a")), holds("b", 2, at("b")), holds("c", 3, at("c")), {Fenced: at("a"), Term: 2}},
			[]string{"id-a", "id-b"},
		},
		"what a lost one says": {
			[]Command{holds("a", 1, at("a")), holds("b", 2, at("b")), released(1), holds("c", 3, at("c"))},
			[]string{"id-a", "id-b"},
		},
		"nobody fenced before": {[]Command{
			{Member: &Member{ID: "id-a", Name: "a", Address: "address-a"}}, holds("a", 1, nil), holds("b", 2, at("b")),
		}, []string{"id-a"}},
		"nobody fences any more":       {[]Command{holds("a", 1, at("a")), holds("b", 2, at("b")), holds("c", 3, nil)}, nil},
		"and then somebody does":       {[]Command{holds("a", 1, at("a")), holds("b", 2, at("b")), holds("c", 3, nil), holds("d", 4, at("d"))}, []string{"c"}},
		"itself with a new disk":       {[]Command{holds("a", 1, at("a")), holds("a", 2, &Holder{"new", "a", "address-a"})}, nil},
		"another one of the same name": {[]Command{holds("a", 1, at("a")), holds("a", 2, &Holder{"new", "a", "elsewhere"})}, []string{"id-a"}},

		"an idle holder keeps the list": {[]Command{has("vip"), holds("a", 1, at("a")), idle("b", 2)}, []string{"id-a"}},
		"and so does the next":          {[]Command{has("vip"), holds("a", 1, at("a")), idle("b", 2), {Intent: &Intent{Term: 2}}, idle("c", 3)}, []string{"id-a"}},
		"but not itself":                {[]Command{has("vip"), holds("a", 1, at("a")), idle("a", 2)}, nil},
		"nor an earlier one there":      {[]Command{has("vip"), holds("a", 1, &Holder{"old", "a", "address-a"}), idle("a", 2)}, nil},
		"but one of its name elsewhere": {[]Command{has("vip"), holds("a", 1, &Holder{"old", "a", "elsewhere"}), idle("a", 2)}, []string{"old"}},
		"nor without fencing":           {[]Command{has("vip"), holds("a", 1, nil), idle("b", 2)}, nil},
		"nor if nobody has the group":   {[]Command{has(), holds("a", 1, at("a")), idle("b", 2)}, nil},
		"nor once nobody has it":        {[]Command{has("vip"), holds("a", 1, at("a")), idle("b", 2), has()}, nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var s State
			for _, c := range test.commands {
				s = s.Apply(c)
			}
			var got []string
			for _, p := range s.Unfenced {
				got = append(got, p.ID)
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
		})
	}
}

func TestASnapshotRestoresTheState(t *testing.T) {
	m := NewMachine(nil)
	m.set(State{Cluster: "c", Detect: time.Second, Members: []Member{{ID: "1", Name: "vm1", Healthy: true}}})
	snap, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	sink := &memorySink{}
	if err := snap.Persist(sink); err != nil {
		t.Fatal(err)
	}
	restored := NewMachine(nil)
	if err := restored.Restore(io.NopCloser(&sink.Buffer)); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(m.State(), restored.State()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

type memorySink struct{ bytes.Buffer }

func (*memorySink) ID() string { return "1" }

func (*memorySink) Cancel() error { return nil }

func (*memorySink) Close() error { return nil }

func FuzzRestore(f *testing.F) {
	f.Add([]byte(`{"cluster":"c","members":[{"id":"1"}],"history":[{"term":1}]}`))
	f.Add([]byte(`{"members":[{"id":"1"},{"id":"1"}],"history":[{"term":9},{"term":9},{"term":2}],"intents":[{},{},{}],` +
		`"unfenced":[{"id":"1"},{"id":"1"}],"holder":{}}`))
	f.Add([]byte(`{"history":[{"term":1}],"past":{"changes":[],"days":[{"date":"2026-11-23","loss":3,"unheld":7}]},"unheld":7}`))
	f.Add([]byte(`{"frozen":{"time":"9999-12-31T23:59:59.999999999+23:59"},"released":18446744073709551615}`))
	f.Add([]byte(strings.Repeat(`{"members":[`, 5000)))
	f.Fuzz(func(t *testing.T, data []byte) {
		m := NewMachine(nil)
		before := allocatedBytes()
		err := m.Restore(io.NopCloser(bytes.NewReader(data)))
		if took, limit := allocatedBytes()-before, 8<<20+1<<10*uint64(len(data)); took > limit { // an empty member is 300 times as large as in JSON
			t.Errorf("%d bytes took %d of memory, want %d at most", len(data), took, limit)
		}
		if err != nil {
			if diff := cmp.Diff(State{}, m.State()); diff != "" {
				t.Errorf("what was refused is kept (-want +got):\n%s", diff)
			}
			return
		}
		if want, got := mustJSON(t, m.State()), mustJSON(t, through(t, m)); want != got {
			t.Errorf("to another member goes (-want +got):\n%s", cmp.Diff(want, got))
		}
		s := m.State().Apply(Command{Holder: &Change{To: "vm1", Term: ^uint64(0)}, By: &Holder{ID: "1"}})
		s = s.Apply(Command{Member: &Member{ID: "2", Name: "b"}}).Apply(Command{Intent: &Intent{}})
		if len(s.History) > max(historySize, len(m.State().History)) || len(s.Intents) > max(2, len(m.State().Intents)) {
			t.Errorf("it grows to %d changes and %d intents", len(s.History), len(s.Intents))
		}
	})
}

// FuzzApply applies arbitrary lines as entries of the log. All members must come to the same
// well-formed state, including a member that begins with a snapshot of that state.
func FuzzApply(f *testing.F) {
	for _, seed := range []string{
		`{"found":{"cluster":"c","detect":500000000,"history":[{"term":1}]}}`,
		`{"member":{"id":"1","name":"vm1"}}` + "\n" + `{"member":{"id":"2","name":"vm1"}}` + "\n" + `{"forget":"1"}`,
		`{"holder":{"to":"vm1","term":2,"time":"2026-11-23T02:12:05Z"},"by":{"id":"1"}}` + "\n" + `{"intent":{"term":2}}` +
			"\n" + `{"holder":{"to":"vm2","term":3},"by":{"id":"2","address":"x"}}` + "\n" + `{"released":true,"term":3}`,
		`{"holder":{"to":"vm1","term":1}}` + "\n" + `{"holder":{"to":"vm2","term":2},"by":{"id":"2"}}` + "\n" + `{"fenced":{"id":"vm1","name":"vm1"},"term":2}`,
		`{"freeze":{"by":"vm1","time":"9999-12-31T23:59:59.999999999+23:59"}}` + "\n" + `{"freeze":{"by":"vm2"}}` + "\n" + `{"thaw":true}`,
		`{"holder":{"to":"vm1","term":2}}` + "\n" + `{"measurement":{"term":2,"unheld":5,"measured":"at most"}}` + "\n" +
			`{"measurement":{"term":2,"again":true,"time":"2026-11-23T02:12:05Z"}}`,
		`{"holder":{"to":"vm1","term":18446744073709551615}}` + "\n" + `{"holder":{"term":0}}`,
		`null`, `[]`, "{\"forget\":\"\xff\"}", `{"member":null,"forget":"1"}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, log []byte) {
		one, other := NewMachine(nil), NewMachine(nil)
		for i, line := range bytes.Split(log, []byte("\n")) {
			entry := &raft.Log{Index: uint64(i), Data: line}
			err, err2 := one.Apply(entry), other.Apply(entry)
			if err == nil && !json.Valid(line) || (err == nil) != (err2 == nil) {
				t.Errorf("%q: %v, %v", line, err, err2)
			}
			wellFormedState(t, one.State())
		}
		if diff := cmp.Diff(one.State(), other.State()); diff != "" {
			t.Errorf("two members differ (-one +other):\n%s", diff)
		}
		if want, got := mustJSON(t, one.State()), mustJSON(t, through(t, one)); want != got {
			t.Errorf("after a snapshot (-want +got):\n%s", cmp.Diff(want, got))
		}
	})
}

// wellFormedState checks that other members can rely on a replicated state, whatever commands led
// to it.
func wellFormedState(t *testing.T, s State) {
	t.Helper()
	ids := make(map[string]bool)
	for _, m := range s.Members {
		if ids[m.ID] {
			t.Errorf("two members have the id %q", m.ID)
		}
		ids[m.ID] = true
	}
	if !slices.IsSortedFunc(s.Members, func(a, b Member) int { return CompareNames(a.Name, b.Name) }) {
		t.Errorf("members out of order: %+v", s.Members)
	}
	if len(s.History) > historySize || len(s.Intents) > 2 {
		t.Errorf("%d changes and %d intents are kept", len(s.History), len(s.Intents))
	}
	if len(s.Past.Changes) > pastChanges || len(s.Past.Days) > pastDays || s.Unheld < 0 {
		t.Errorf("%d changes and %d days are kept, and nobody held for %s", len(s.Past.Changes), len(s.Past.Days), s.Unheld)
	}
	for i := range max(0, len(s.History)-1) {
		if next := s.History[i+1]; s.History[i].Term >= next.Term && !next.Again || s.History[i].To != next.From {
			t.Errorf("history: %+v is followed by %+v", s.History[i], s.History[i+1])
		}
	}
	for i, p := range s.Unfenced {
		if slices.Contains(s.Unfenced[i+1:], p) {
			t.Errorf("%+v is to be fenced twice", p)
		}
	}
}

// through returns what is left of a state after a snapshot has carried it to another member.
func through(t *testing.T, m *Machine) State {
	t.Helper()
	snap, err := m.Snapshot()
	sink := &memorySink{}
	if err == nil {
		err = snap.Persist(sink)
	}
	other := NewMachine(nil)
	if err == nil {
		err = other.Restore(io.NopCloser(&sink.Buffer))
	}
	if err != nil {
		t.Fatalf("no snapshot of %+v: %v", m.State(), err)
	}
	return other.State()
}

// allocatedBytes returns how many bytes of memory were allocated until now, including freed memory.
func allocatedBytes() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

func mustJSON(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
