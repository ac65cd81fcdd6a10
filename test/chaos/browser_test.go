//go:build browser

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/testkit"
)

// browse opens a page in a browser.
func browse(t *testing.T, page []byte) (document, console string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), pageName)
	if err := os.WriteFile(file, page, 0o644); err != nil {
		t.Fatal(err)
	}
	return testkit.Browse(t, "file://"+file, "--window-size=1400,1000")
}

func TestTheConsoleOfThePageIsHeard(t *testing.T) {
	_, console := browse(t, []byte(`<!doctype html><script>thereIsNoSuchThing()</script>`))
	if !strings.Contains(console, "thereIsNoSuchThing") {
		t.Errorf("an error in a script would not be noticed: %q", console)
	}
}

// elements counts the elements whose class begins with class.
func elements(document, class string) int {
	return len(regexp.MustCompile(`class="`+class+`["\s]`).FindAllString(document, -1))
}

func TestThePageShowsTheRun(t *testing.T) {
	rec, err := load("testdata/run.json")
	if err != nil {
		t.Fatal(err)
	}
	if len(rec.Overlap) > 0 || len(rec.Faults) < 10 || len(rec.Rounds) < 3 {
		t.Fatalf("testdata/run.json is not the run that this test needs: %v", rec.figures())
	}
	split := rec
	split.Overlap = []lab.Span{{From: 7 * time.Second, To: 7*time.Second + 3*time.Millisecond, Answered: 5}}
	tests := []struct {
		name     string
		rec      record
		overlaps int
		verdict  string
	}{
		{"never two", rec, 0, "Never two holders"},
		{"two", split, 1, "Two hosts answered at the same time: 3 ms"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			written, err := render(test.rec)
			if err != nil {
				t.Fatal(err)
			}
			document, console := browse(t, written)
			if console != "" {
				t.Errorf("console: %s", console)
			}
			wide, answers := 0, 0
			for _, f := range rec.Faults {
				if len(f.Hosts) == 0 {
					wide++
				}
			}
			for _, s := range rec.Answers {
				answers += s.Answered.Len()
			}
			for _, count := range []struct {
				what      string
				got, want int
			}{
				{"lanes", elements(document, "lane"), len(rec.Hosts) + 1},
				{"faults", elements(document, "fault"), len(rec.Faults)},
				{"answers", elements(document, "answer"), answers},
				{"rounds", elements(document, "round"), len(rec.Rounds)},
				{"lines of the table", strings.Count(document, "<tr data-at="), len(rec.Rounds)},
				{"overlaps", elements(document, "overlap"), test.overlaps},
				{"scripts that ran to their end", strings.Count(document, `data-ready="yes"`), 1},
				{"verdicts", strings.Count(document, test.verdict), 1},
				{"values that the template refused", strings.Count(document, "ZgotmplZ"), 0},
			} {
				if count.got != count.want {
					t.Errorf("%s: %d, want %d", count.what, count.got, count.want)
				}
			}
			_, ruler, _ := strings.Cut(document, `id="ruler"`)
			if ruler, _, _ = strings.Cut(ruler, "</div>"); strings.Count(ruler, "<span") < 3 {
				t.Errorf("the script drew no ruler: %s", ruler)
			}
			if wide == 0 || !strings.Contains(document, `data-lane="all"`) {
				t.Error("faults of the network have no lane")
			}
		})
	}
}
