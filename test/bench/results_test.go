package main

import (
	"cmp"
	"encoding/xml"
	"errors"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/testkit"
)

// upTo returns the samples n, n-1, … 1.
func upTo(n int) (s samples) {
	for ; n > 0; n-- {
		s = append(s, float64(n))
	}
	return s
}

func withCrashes(s samples) *results {
	return &results{Commit: "abc", Scale: 1, Sections: map[string]*record{"crash": {Commit: "abc", Samples: map[string]samples{key(plain, crashed, outage): s}}}}
}

func TestATargetIsMetOnlyWithAllItsRuns(t *testing.T) {
	for want, s := range map[string]samples{
		"| 100 | 100 | ≤ 650 | met |":              upTo(100),
		"| 99 | 99 | ≤ 650 | too few runs |":       upTo(99),
		"| 0 | – | ≤ 650 | too few runs |":         nil,
		"| 2 | 1085 | ≤ 650 | **missed** by 435 |": {500, 1085},
	} {
		if got := targetTable(withCrashes(s)); !strings.Contains(got, "| slowest failover, ms: vipd "+want) {
			t.Errorf("want %s in\n%s", want, got)
		}
	}
}

func TestIntervalOfTheMedianHasTheBinomialRanks(t *testing.T) {
	if low, high := upTo(100).interval(); low != 40 || high != 61 {
		t.Errorf("the interval of 100 samples is %v to %v, want 40 to 61", low, high)
	}
	if low, _ := upTo(5).interval(); !math.IsNaN(low) {
		t.Errorf("5 samples have an interval from %v", low)
	}
}

func TestLoadedGroupsCountCrashesWithAFurtherOutageAndNotTheOutages(t *testing.T) {
	for want, further := range map[string]samples{
		"| 20 | 2 | ≤ 2 | met |":             {40, 7},
		"| 20 | 3 | ≤ 2 | **missed** by 1 |": {1, 1, 1},
	} {
		all := append(make(samples, cellRuns-len(further)), further...)
		r := &record{Samples: map[string]samples{key(loadedGroups, crashed, relapses): all}}
		if got := targetTable(&results{Sections: map[string]*record{"": r}}); !strings.Contains(got, loadedGroups+" "+want) {
			t.Errorf("want %s in\n%s", want, got)
		}
	}
}

func TestFalseFailoversCountHostsThatBeginToAnswer(t *testing.T) {
	line := lab.Timeline{Interval: time.Millisecond}
	for _, who := range []lab.Answers{1, 0, 1, 3, 3, 1, 0, 0, 4, 4} {
		line.Ticks = append(line.Ticks, lab.Tick{Answered: who})
	}
	if seen := disturbances(line); seen[falseFailovers] != 2 || seen[unanswered] != 3 || seen[anyOverlap] != 2 {
		t.Errorf("got %v, want 2 false failovers, 3 ms without an answer and 2 ms with two", seen)
	}
}

func TestBenchFailsOnlyForASplitBrainOrABrokenRun(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*record)
		failed bool
	}{
		"a missed target":               {func(*record) {}, false},
		"keepalived's split brain":      {func(r *record) { r.add(key(defaultKeepalived().name, crashed, anyOverlap), 1) }, false},
		"vipd's split brain":            {func(r *record) { r.add(key(plain, crashed, anyOverlap), 1) }, true},
		"a split in the mode available": {func(r *record) { r.add(key(pairName(pair.Available), split, anyOverlap), 1) }, false},
		"a crash in the mode available": {func(r *record) { r.add(key(pairName(pair.Available), crashed, anyOverlap), 1) }, true},
		"a split in the mode fence":     {func(r *record) { r.add(key(pairName(pair.Fence), split, anyOverlap), 1) }, true},
		"a run that does not settle":    {func(r *record) { r.fail(errors.New("no holder")) }, true},
	} {
		r := withCrashes(samples{9000})
		c.change(r.Sections["crash"])
		if r.failed() != c.failed {
			t.Errorf("after %s, failed is %v", name, r.failed())
		}
	}
}

func TestOriginNamesEachRunThatDidNotComplete(t *testing.T) {
	r := withCrashes(samples{470})
	if got := origin(r); strings.Contains(got, "did not complete") {
		t.Errorf("all runs have completed, and the page says\n%s", got)
	}
	r.Sections["crash"].fail(errors.New("vipd, holder crashes: no holder\nthe log"))
	const want = "\n- crash: vipd, holder crashes: no holder\n"
	if got := origin(r); !strings.HasSuffix(got, want) {
		t.Errorf("want %q at the end of\n%s", want, got)
	}
}

func TestLoadTableNamesTheDefaultDetect(t *testing.T) {
	const want = "\n| vipd, detect 500ms | "
	if got := detectionTables(withCrashes(samples{470})); !strings.Contains(got, want) {
		t.Errorf("want %q in\n%s", want, got)
	}
}

func TestPairTableSaysWhereNobodyTookOver(t *testing.T) {
	r := &record{Samples: map[string]samples{}}
	r.observed(observation{outage: 3000, overlap: 0, unserved: 1}, pairName(pair.Confirm), frozen)
	r.observed(observation{outage: 140, overlap: 0, unserved: 0}, pairName(pair.Available), frozen)
	r.observed(observation{outage: 0, overlap: 2500, unserved: 0}, keepPairTuned, frozen)
	want := "| daemon freezes | no holder in 1 of 1 runs / 0 | – | 140 / 0 | 0 / 2500 |"
	if got := pairTables(&results{Sections: map[string]*record{"": r}}); !strings.Contains(got, want) {
		t.Errorf("want %s in\n%s", want, got)
	}
}

func TestHeadlineHasThePairAndTheCommitOfItsFigures(t *testing.T) {
	r := withCrashes(samples{439})
	r.Sections["pair-crash"] = &record{Commit: "def", Samples: map[string]samples{
		key(pairName(pair.Available), crashed, outage): {443},
		key(keepPairDefault, crashed, outage):          {3156},
		key(keepPairTuned, crashed, outage):            {425},
	}}
	got := readmes()[0].headline(r).text
	for _, want := range []string{
		"| holder crashes | 439 ms (1 runs) |",
		"| holder of a pair crashes (two hosts) | 443 ms (1 runs) | 3156 ms (1 runs) | 425 ms (1 runs) |",
		"Measured at commit abc and commit def.",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("want %s in\n%s", want, got)
		}
	}
}

func TestTheGapIsTheLongestTimeBetweenTwoPages(t *testing.T) {
	at := func(ms int) time.Time { return time.Unix(0, 0).Add(time.Duration(ms) * time.Millisecond) }
	longest, failures := gapAndFailures([]lab.Request{
		{At: at(0), Took: 2 * time.Millisecond},
		{At: at(20), Err: errors.New("refused")},
		{At: at(80), Took: 22 * time.Millisecond},
		{At: at(100), Took: time.Millisecond},
	})
	if longest != 99 || failures != 1 {
		t.Errorf("a gap of %v ms and %v failures, want 99 and 1", longest, failures)
	}
}

// inCopyOfDocs changes to a directory with copies of the pages that have results, and returns their paths.
func inCopyOfDocs(t *testing.T) []string {
	dir, paths := t.TempDir(), []string{pagePath, "README.md", "README.zh-CN.md"}
	if err := os.Mkdir(filepath.Join(dir, "docs"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(filepath.Join("../..", path))
		if err := errors.Join(err, os.WriteFile(filepath.Join(dir, path), text, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	return paths
}

func TestOneSectionRewritesOnlyTheTablesThatItCompletes(t *testing.T) {
	paths := inCopyOfDocs(t)
	read := func() (text string) {
		for _, path := range paths {
			text += testkit.Read(t, path)
		}
		return text
	}
	before := read()
	r := withCrashes(samples{98765})
	r.Sections["crash"].Alone = true
	r.Sections["idle"] = &record{Commit: "def", Date: "2027-01-06", Alone: true, Samples: map[string]samples{key(plain, idleMemory): {54321}}}
	if err := errors.Join(writeDocs(r, "crash"), writeDocs(r, "idle")); err != nil {
		t.Fatal(err)
	}
	idle := regexp.MustCompile(`(?s)<!-- idle -->.*<!-- end of idle -->`)
	if idle.ReplaceAllString(read(), "") != idle.ReplaceAllString(before, "") {
		t.Error("another block has changed")
	}
	for _, want := range []string{"| 54321 |", "\nCommit def, 2027-01-06, `sudo go run ./test/bench -only idle`.\n"} {
		if got := idle.FindString(read()); !strings.Contains(got, want) {
			t.Errorf("want %q in\n%s", want, got)
		}
	}
}

func TestEachSectionProvidesATable(t *testing.T) {
	var used []string
	for _, b := range blocks(withCrashes(nil)) {
		used = append(used, b.sections...)
	}
	slices.Sort(used)
	if all := slices.Sorted(slices.Values(sectionNames())); !slices.Equal(slices.Compact(used), all) {
		t.Errorf("the tables need %q, and the sections are %q", used, all)
	}
}

func TestTheDocsHaveAPlaceForEachResult(t *testing.T) {
	paths := inCopyOfDocs(t)
	r := withCrashes(samples{470, 98765, 98766})
	for _, name := range sectionNames() {
		r.Sections[name] = cmp.Or(r.Sections[name], &record{Commit: "abc"})
		if err := writeDocs(r, name); err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range append(paths, chartPath) {
		if text, err := os.ReadFile(path); err != nil || !strings.Contains(string(text), "98765") {
			t.Errorf("%s lacks the median: %v", path, err)
		}
	}
}

func TestTheChartHasADotForEachRun(t *testing.T) {
	var svg struct {
		Dots []struct {
			X float64 `xml:"cx,attr"`
		} `xml:"g>circle"`
	}
	if err := xml.Unmarshal(chart(withCrashes(samples{300, 4000})), &svg); err != nil {
		t.Fatal(err)
	}
	if len(svg.Dots) != 2 || svg.Dots[0].X != chartLeft || svg.Dots[1].X != chartRight {
		t.Errorf("the dots are at %v", svg.Dots)
	}
}
