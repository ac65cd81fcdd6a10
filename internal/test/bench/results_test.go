package main

import (
	"encoding/xml"
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/test/lab"
)

// upTo returns the samples n, n-1, … 1.
func upTo(n int) (s samples) {
	for ; n > 0; n-- {
		s = append(s, float64(n))
	}
	return s
}

func withCrashes(s samples) *results {
	return &results{Commit: "abc", Scale: 1, Sections: map[string]*record{"crash": {Samples: map[string]samples{key(plain, crashed, outage): s}}}}
}

func TestAPercentileNeedsFiveSamplesBeyondIt(t *testing.T) {
	if p95, p99 := upTo(100).percentile(95), upTo(500).percentile(99); p95 != 95 || p99 != 495 {
		t.Errorf("p95 of 100 is %v, p99 of 500 is %v", p95, p99)
	}
	if p95, p99 := upTo(99).percentile(95), upTo(499).percentile(99); !math.IsNaN(p95) || !math.IsNaN(p99) {
		t.Errorf("p95 of 99 is %v, p99 of 499 is %v", p95, p99)
	}
}

func TestATargetIsMetOnlyWithAllItsRuns(t *testing.T) {
	for want, s := range map[string]samples{
		"| 500 | 500 | ≤ 650 | met |":              upTo(500),
		"| 499 | 499 | ≤ 650 | too few runs |":     upTo(499),
		"| 0 | – | ≤ 650 | too few runs |":         nil,
		"| 2 | 1085 | ≤ 650 | **missed** by 435 |": {500, 1085},
	} {
		if got := targetTable(withCrashes(s)); !strings.Contains(got, "| slowest failover, ms: vipd "+want) {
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

func TestTheDocsHaveAPlaceForEachResult(t *testing.T) {
	dir, paths := t.TempDir(), []string{pagePath, "README.md", "README.zh-CN.md"}
	if err := os.Mkdir(filepath.Join(dir, "docs"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(filepath.Join("../../..", path))
		if err := errors.Join(err, os.WriteFile(filepath.Join(dir, path), text, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	if err := writeDocs(withCrashes(samples{470, 98765, 98766})); err != nil {
		t.Fatal(err)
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
