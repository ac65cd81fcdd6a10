package explain

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/test/testkit"
)

// The incidents are recorded from real daemons: see TestRecordIncidents in test/lab.
func TestWhatIsToldOfRecordedIncidents(t *testing.T) {
	files, err := filepath.Glob("testdata/*.json")
	if err != nil || len(files) < 9 {
		t.Fatalf("%d incidents: %v", len(files), err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(file, ".json")
		t.Run(filepath.Base(name), func(t *testing.T) {
			var i Incident
			if err := json.Unmarshal([]byte(testkit.Read(t, file)), &i); err != nil {
				t.Fatal(err)
			}
			testkit.Golden(t, name+".txt", plain(i.Story(time.UTC)))
		})
	}
}

// plain has each sentence and each row on a line of its own.
func plain(s Story) string {
	lines := slices.Clone(s.Headline)
	for _, row := range s.Noticed {
		lines = append(lines, strings.Join(row, " | "))
	}
	lines = append(append(lines, "ADVICE"), s.Advice...)
	return strings.Join(append(append(lines, "GAPS"), s.Gaps...), "\n") + "\n"
}

// The holder was cut off, and here the others are down as well.
func TestWhyNobodyHolds(t *testing.T) {
	var i Incident
	if err := json.Unmarshal([]byte(testkit.Read(t, "testdata/cut.json")), &i); err != nil {
		t.Fatal(err)
	}
	lost := first(i.all(), time.Time{}, func(s memberEvent) bool { return s.is("vm1", "lease_lost") })
	i.Change = Unheld(control.Change{From: "vm3", To: "vm1", Term: 8}, lost.Time.Add(time.Hour))
	for n, m := range i.Members {
		if m.Name != "vm1" {
			i.Members[n] = control.Account{Name: m.Name, Missing: "cannot reach 10.11.12.5:7600: i/o timeout"}
		}
	}
	for n, m := range i.Members {
		i.Members[n].Events = slices.DeleteFunc(m.Events, func(e events.Event) bool { return e.Kind == "holder_changed" })
	}
	story := i.Story(time.UTC)
	want := []string{
		"THE VIP HAS NO KNOWN HOLDER, since " + lost.Time.Format(time.DateTime) + " (1 h 0 min). vm1 held it last.",
		"vm1 says: " + withoutAdvice(lost.Detail("reason")) + ".",
		"`vipd status` says what keeps the others from taking over.",
	}
	if d := cmp.Diff(want, story.Headline); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	if len(story.Noticed) == 0 || len(story.Gaps) < 2 || len(story.Advice) != 0 {
		t.Errorf("%+v", story)
	}
	i.Members = i.Members[1:] // vm1 is gone, and nobody knows anything
	if got := i.Story(time.UTC).Headline[0]; !strings.Contains(got, "for an unknown time") {
		t.Error(got)
	}
}

// All hosts had died, and the last holder was started again before there was a majority.
func TestAnElectionThatWaitedForHosts(t *testing.T) {
	var i Incident
	if err := json.Unmarshal([]byte(testkit.Read(t, "testdata/killed.json")), &i); err != nil {
		t.Fatal(err)
	}
	gained := first(i.all(), time.Time{}, func(s memberEvent) bool { return s.is("vm2", "lease_gained") }).Time
	for _, m := range i.Members {
		for n, e := range m.Events {
			if !e.Time.Before(gained) && e.Kind != "started" {
				m.Events[n].Time = e.Time.Add(2 * time.Second)
			}
		}
	}
	i.Change.Unheld, i.Change.Started, i.Change.Measured = control.Millis(54*time.Second), 0, "about"
	story := i.Story(time.UTC)
	if want := "The downtime was about 54 s, or up to a minute less: all hosts were down."; !slices.Contains(story.Headline, want) {
		t.Errorf("got %q, want %q", story.Headline, want)
	}
	if want := "vipd on vm1, or the whole host, had died: vipd was started there again before another host took over."; !slices.Contains(story.Headline, want) {
		t.Errorf("got %q, want %q", story.Headline, want)
	}
	want := []string{"The election took 2.1 s. It needs a majority, and vipd on vm1 started only during it."}
	if d := cmp.Diff(want, story.Advice); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestTheLossOfADrillNeedsNoReason(t *testing.T) {
	var i Incident
	if err := json.Unmarshal([]byte(testkit.Read(t, "testdata/cut.json")), &i); err != nil {
		t.Fatal(err)
	}
	i.Change.Drill = "crash"
	for _, m := range i.Members {
		for n, e := range m.Events {
			if e.Kind == "lease_lost" {
				m.Events[n].Details = nil
			}
		}
	}
	got := plain(i.Story(time.UTC))
	if !strings.Contains(got, "\nThat was a drill: crash.\nThe failover caused") || !strings.Contains(got, "| has lost the lease\n") {
		t.Error(got)
	}
}

func TestDowntimeClaimsNoMoreThanWasMeasured(t *testing.T) {
	for file, c := range map[string]struct{ old, new, want string }{
		"check": {`"check": "appsvc"`, `"failing_for": "4s", "check": "appsvc"`, "check appsvc had been failing for at least 4.0 s"},
		"cut":   {"no answer from vm2", "this host and its clock stood still", "The downtime is unknown, because the clock of vm1 stopped"},
	} {
		var i Incident
		if err := json.Unmarshal([]byte(strings.ReplaceAll(testkit.Read(t, "testdata/"+file+".json"), c.old, c.new)), &i); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(i.Story(time.UTC).Headline, "\n"); !strings.Contains(got, c.want) {
			t.Errorf("%s lacks %q:\n%s", file, c.want, got)
		}
	}
}

func TestStoryNamesTheRemedyForAStopHookThatHangs(t *testing.T) {
	var i Incident
	if err := json.Unmarshal([]byte(testkit.Read(t, "testdata/check.json")), &i); err != nil {
		t.Fatal(err)
	}
	isEnd := func(s memberEvent) bool { return s.by == "vm1" && s.has(events.HookFinished, "state", "FAULT") }
	end := last(i.all(), i.Change.Time, isEnd).Time
	for _, m := range i.Members {
		for n, e := range m.Events {
			if m.Name == "vm1" && e.Time.Equal(end) {
				m.Events[n] = events.Event{Time: e.Time, Type: string(events.HookFailed), Details: json.RawMessage(`{"state":"FAULT"}`)}
			}
			if !e.Time.Before(end) {
				m.Events[n].Time = e.Time.Add(30 * time.Second)
			}
		}
	}
	advice := strings.Join(i.Story(time.UTC).Advice, "\n")
	if !strings.Contains(advice, "waited 30 s") || !strings.Contains(advice, "hooks.stop_last") {
		t.Errorf("the advice is %q", advice)
	}
}
