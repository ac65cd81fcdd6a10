package dirty

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// describe lists runs like "a: service disk (busy), left b: service".
func describe(runs []Run) string {
	var all []string
	for _, r := range runs {
		text := map[bool]string{true: "left "}[r.Left] + r.Group + ":" + map[bool]string{true: " service"}[r.Service]
		for _, item := range r.Items {
			text += " " + item
		}
		if r.Failure != "" {
			text += " (" + r.Failure + ")"
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

// ownStep is something that happens to what a host knows of itself.
type ownStep func(*own)

// says reports for a group at the VIPs given, by default one that all groups share.
func says(group string, r Report, vips ...string) ownStep {
	return func(o *own) {
		if o.parts[group] == nil {
			o.update(group, Report{})
			o.parts[group].rescope(append(vips, "192.0.2.1")[:1], nil)
		}
		o.update(group, r)
	}
}

func ends(group string) ownStep { return func(o *own) { o.end(group) } }

func inherits(rebooted bool, runs ...Run) ownStep {
	return func(o *own) { o.inherit(runs, rebooted) }
}

func proves(group string) ownStep {
	return func(o *own) { o.acceptFence(func(r Run) bool { return r.Group == group }) }
}

func changed(r Report, change func(*Report)) Report {
	change(&r)
	return r
}

func TestOwnRunsFollowWhatTheHostKnows(t *testing.T) {
	whole, service := Run{Group: "a", Service: true, Items: []string{"disk"}, Failure: "busy"}, Run{Group: "a", Service: true}
	moved := changed(stopping(), func(r *Report) { r.Items["disk"], r.Listed = Item{}, nil })
	twoItems := changed(clean(), func(r *Report) { r.Items["disk"], r.Items["log"] = Item{State: MayRun}, Item{State: Stopped} })
	for name, c := range map[string]struct {
		steps []ownStep
		want  string
	}{
		"a mark": {[]ownStep{says("a", marked())}, "a: service disk"},
		"a hook that fails later": {
			[]ownStep{
				says("a", stopping()),
				says("a", changed(stopping(), func(r *Report) { r.Failure = "exit 1" })),
				says("a", stopping()),
			},
			"a: service disk",
		},
		"a failure that is inherited": {[]ownStep{inherits(false, whole), says("a", stopping()), says("a", stopping())}, "a: service disk (busy)"},
		"a plain group":               {[]ownStep{says("a", plain(serving()))}, ""},
		"its stop after a failure":    {[]ownStep{says("a", plain(failed())), says("a", plain(stopping()))}, "a: service disk (busy)"},
		"a moved item":                {[]ownStep{says("a", serving()), says("a", moved)}, "a: service, left a: disk"},
		"an ended group":              {[]ownStep{says("a", serving()), ends("a"), ends("b")}, "left a: service disk"},
		"an ended plain group":        {[]ownStep{says("a", plain(serving())), ends("a")}, ""},
		"a failure in it":             {[]ownStep{says("a", plain(failed())), ends("a")}, "left a: disk (busy)"},
		"its item stopped elsewhere":  {[]ownStep{says("a", failed()), says("b", clean()), ends("a")}, ""},
		"a proof for it":              {[]ownStep{says("a", failed()), proves("a"), ends("a")}, ""},
		"inherited":                   {[]ownStep{inherits(false, whole)}, "left a: service disk (busy)"},
		"inherited twice":             {[]ownStep{inherits(false, service), inherits(false, service)}, "left a: service"},
		"two services":                {[]ownStep{inherits(false, service, Run{Group: "b", Service: true})}, "left a: service, left b: service"},
		"an item, then the service":   {[]ownStep{inherits(false, Run{Group: "a", Items: []string{"disk"}}, service)}, "left a: disk, left a: service"},
		"after a boot":                {[]ownStep{inherits(true, whole), inherits(false, service)}, "left a: disk"},
		"after a stop":                {[]ownStep{says("a", clean()), says("a", unprobed()), ends("a"), inherits(false, whole)}, ""},
		"after a removed item's stop": {[]ownStep{says("b", failed()), says("b", Report{}), inherits(false, whole)}, "left a: service (busy)"},
		"after a stop and a move": {
			[]ownStep{
				says("b", clean()), says("b", stopping()), says("b", moved), says("c", clean()), ends("c"), inherits(false, whole),
			},
			"b: service, left a: service (busy)",
		},
		"while the group knows": {[]ownStep{says("a", plain(hooksOnly(stopping()))), inherits(false, whole)}, "a: service (busy), left a: disk (busy)"},
		"while it serves":       {[]ownStep{says("a", serving()), inherits(false, whole)}, "a: service disk"},
		"one of two items runs": {
			[]ownStep{inherits(false, Run{Group: "b", Items: []string{"disk", "log"}, Failure: "busy"}), says("a", plain(twoItems))},
			"a: disk (busy)",
		},
		"another resource runs": {[]ownStep{inherits(false, whole), says("b", hooksOnly(stopping()))}, "b: service, left a: service disk (busy)"},
		"only its item is left": {[]ownStep{says("a", failed()), says("a", moved), says("a", plain(moved))}, "a: service, left a: disk (busy)"},
		"another VIP starts": {
			[]ownStep{says("a", hooksOnly(serving())), ends("a"), says("b", hooksOnly(serving()), "192.0.2.2")},
			"b: service, left a: service",
		},
		"its VIP is only stopping": {[]ownStep{says("a", hooksOnly(serving())), ends("a"), says("b", hooksOnly(stopping()))}, "b: service, left a: service"},
		"a proof for another group": {
			[]ownStep{
				says("a", failed()), inherits(false, Run{Group: "b", Service: true}), proves("c"),
				inherits(false, Run{Group: "c", Service: true}),
			},
			"a: disk (busy), left b: service, left c: service",
		},
		"a proof for the service": {[]ownStep{inherits(false, service), proves("a"), inherits(false, service)}, ""},
		"a proof for an item": {
			[]ownStep{inherits(false, Run{Group: "a", Items: []string{"disk"}}), proves("a"), inherits(false, service)},
			"left a: service",
		},
		"a later proof": {[]ownStep{inherits(true, whole), proves("a"), inherits(false, service)}, ""},
		"no proof for that service": {
			[]ownStep{
				inherits(false, service), proves("b"), says("a", hooksOnly(stopping())), ends("a"),
				func(o *own) { o.left = nil }, inherits(false, service),
			},
			"left a: service",
		},
		"a proof while clean":    {[]ownStep{says("a", clean()), proves("a"), says("a", failed())}, "a: disk (busy)"},
		"a proof for the holder": {[]ownStep{says("a", serving()), proves("a")}, "a: service disk"},
		"a lease after a proof": {
			[]ownStep{says("a", failed()), proves("a"), says("a", changed(failed(), func(r *Report) { r.Serves = true }))},
			"a: disk (busy)",
		},
	} {
		o := newOwn()
		for _, step := range c.steps {
			step(&o)
		}
		if got := describe(o.runs(false)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOwnAnswerHasWhatTheLogLeavesOut(t *testing.T) {
	o := newOwn()
	says("a", plain(hooksOnly(serving())))(&o)
	says("b", unprobed())(&o)
	o.parts["b"].rescope(nil, []string{"vm2"})
	if got := describe(o.runs(true)); got != "a: service" {
		t.Errorf("it runs %q", got)
	}
	if got := o.unprobed(); describe(got) != "b: disk" || strings.Join(got[0].Hosts, " ") != "vm2" {
		t.Errorf("it has not probed %+v", got)
	}
}

func TestRunNamesTheSameVIPsInAnyOrderOfTheFile(t *testing.T) {
	var sorted []string
	for i := range 2 * maxAddresses {
		sorted = append(sorted, fmt.Sprintf("192.0.2.%d", 100+i))
	}
	reversed := slices.Clone(sorted)
	slices.Reverse(reversed)
	o := newOwn()
	says("a", serving())(&o)
	o.parts["a"].rescope(reversed, nil)
	if got, want := o.parts["a"].addresses, sorted[:maxAddresses]; !slices.Equal(got, want) {
		t.Errorf("the run names %q, want %q", got, want)
	}
}

func TestRunBlocksOnlyItsOwnResources(t *testing.T) {
	want := Run{Group: "a", Service: true, Addresses: []string{"192.0.2.1"}, Items: []string{"disk"}, Hosts: []string{"vm1"}}
	for i, c := range []struct {
		Run
		blocks bool
	}{
		{Run{Group: "a", Items: []string{"other"}}, true},
		{Run{Group: "a", Items: []string{"other"}, Left: true}, false},
		{Run{Group: "a", Items: []string{"disk"}, Left: true}, true},
		{Run{Group: "b", Items: []string{"other"}, Addresses: want.Addresses}, false},
	} {
		if c.Run.blocks(want) != c.blocks {
			t.Errorf("case %d: want %t", i, c.blocks)
		}
	}
	if got := firstFailure([]Run{{}, {Failure: "busy"}}); got != "busy" {
		t.Errorf("the failure is %q", got)
	}
}

func TestWriterOwnsOnlyTheDirtyRecordOfItsMachineAndAddress(t *testing.T) {
	self, runs := Writer{ID: "new", Address: "a:1"}, []Run{{Service: true}}
	if self.owns(Record{ID: "old", Address: "a:1"}) || self.owns(Record{ID: "old", Address: "b:1", Runs: runs}) {
		t.Error("it owns a clean record of an earlier ID, or that of another host without a machine ID")
	}
}

func TestOwnRunIsAwaitedFromAQuestionUntilItsStop(t *testing.T) {
	asks := func(group string) ownStep { return func(o *own) { o.await(group) } }
	for name, c := range map[string]struct {
		steps []ownStep
		want  bool
	}{
		"nobody asks":              {[]ownStep{says("a", stopping())}, false},
		"a holder asks":            {[]ownStep{says("a", stopping()), asks("a"), says("a", stopping())}, true},
		"another group's asks":     {[]ownStep{says("a", stopping()), asks("b")}, false},
		"it asks before the start": {[]ownStep{says("a", clean()), asks("a"), says("a", stopping())}, false},
		"it starts after a stop":   {[]ownStep{says("a", stopping()), asks("a"), says("a", clean()), says("a", stopping())}, false},
	} {
		o := newOwn()
		for _, step := range c.steps {
			step(&o)
		}
		if got := o.parts["a"].awaited; got != c.want {
			t.Errorf("%s: awaited is %t", name, got)
		}
	}
}

// The watchdog is released after a stop, so a later run must not promise a reset.
func TestGuardEndsWithItsRun(t *testing.T) {
	o := newOwn()
	o.update("", marked())
	o.parts[""].watchdog = time.Minute
	o.update("", clean())
	o.update("", stopping())
	if runs := o.runs(false); len(runs) != 1 || runs[0].Watchdog != 0 {
		t.Errorf("the runs are %+v", runs)
	}
}

func TestGuardOfAStoppedRunIsNotTakenOver(t *testing.T) {
	p := part{Report: clean()}
	p.takeOver("", &Run{Service: true, Items: []string{"disk"}, Watchdog: time.Minute})
	if p.watchdog != 0 {
		t.Errorf("the group promises a reset within %s", p.watchdog)
	}
}

func TestEndingHostAnswersNoFailureThatItWouldNotRecord(t *testing.T) {
	r := plain(failed())
	r.Ending = true
	o := newOwn()
	o.update("", r)
	if runs := o.runs(true); len(runs) > 0 {
		t.Errorf("the answer has %+v", runs)
	}
}
