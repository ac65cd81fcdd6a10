package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

// results has all samples of one run.
type results struct {
	Commit   string             `json:"commit"`
	Date     string             `json:"date"`
	Machine  string             `json:"machine"`
	Scale    float64            `json:"scale"`
	Sections map[string]*record `json:"sections"`
}

// record has the samples of one section. It is safe for concurrent use.
type record struct {
	mu       sync.Mutex
	Samples  map[string]samples `json:"samples"` // by key
	Commit   string             `json:"commit"`
	Date     string             `json:"date"`
	Alone    bool               `json:"alone"` // measured with -only
	Problems []string           `json:"problems"`
	Slow     []slowFailover     `json:"slow"`
}

// key names a series of samples.
func key(parts ...string) string { return strings.Join(parts, " / ") }

func (r *record) add(key string, value float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Samples[key] = append(r.Samples[key], value)
}

// observed adds a sample to the series of each metric.
func (r *record) observed(seen observation, parts ...string) {
	for metric, value := range seen {
		r.add(key(key(parts...), metric), value)
	}
}

func (r *record) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Problems = append(r.Problems, err.Error())
}

// newResults describes the commit and the machine.
func newResults(ctx context.Context, scale float64) *results {
	find := func(pattern string, args ...string) string {
		out, _ := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput() // what is unknown stays empty
		if m := regexp.MustCompile(pattern).FindSubmatch(out); m != nil {
			return string(m[1])
		}
		return ""
	}
	commit := find(`^([0-9a-f]+)\n$`, "git", "rev-parse", "--short=7", "HEAD")
	if find(`(\.go)\n`, "git", "status", "--porcelain") != "" {
		commit += " with changes"
	}
	return &results{
		Commit: commit, Date: time.Now().UTC().Format(time.DateOnly), Scale: scale, Sections: make(map[string]*record),
		Machine: fmt.Sprintf("Linux %s, %d cores (%s), %s of memory, keepalived %s, Pacemaker %s, Corosync %s, iperf %s",
			find(`^([0-9.]+)`, "uname", "-r"), runtime.NumCPU(), find(`Model name:\s+(.+)`, "lscpu"),
			find(`Mem:\s+(\S+)`, "free", "-h")+"B", find(`v([0-9.]+)`, "keepalived", "--version"),
			find(`Pacemaker ([0-9.]+)`, "pacemakerd", "--version"), find(`version .([0-9.]+)`, "corosync", "-v"), find(`iperf ([0-9.]+)`, "iperf3", "-v")),
	}
}

// load reads the results of an earlier run, which must have the same scale.
func load(path string, scale float64) (*results, error) {
	r := new(results)
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, r)
	}
	if err == nil && r.Scale != scale {
		err = fmt.Errorf("%s was measured with -scale %v", path, r.Scale)
	}
	return r, err
}

func (r *results) save(path string) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}

// has reports whether all of the sections were measured.
func (r *results) has(sections []string) bool {
	return !slices.ContainsFunc(sections, func(name string) bool { return r.Sections[name] == nil })
}

// of returns a series of samples; it is empty if it was not measured.
func (r *results) of(parts ...string) samples {
	for _, section := range r.Sections {
		if s, ok := section.Samples[key(parts...)]; ok {
			return s
		}
	}
	return nil
}

// problems lists the failed runs, each with the first line of its error.
func (r *results) problems() (all []string) {
	for _, name := range slices.Sorted(maps.Keys(r.Sections)) {
		for _, p := range r.Sections[name].Problems {
			line, _, _ := strings.Cut(p, "\n")
			all = append(all, fmt.Sprintf("%s: %.200s", name, line))
		}
	}
	return all
}

// vipdOverlaps returns how long two vipd hosts answered in each run, including its repair. It leaves out
// the one fault for which a mode allows that.
func (r *results) vipdOverlaps() (all samples) {
	for _, section := range r.Sections {
		for name, s := range section.Samples {
			if strings.HasPrefix(name, plain) && strings.HasSuffix(name, anyOverlap) && name != allowedOverlap() {
				all = append(all, s...)
			}
		}
	}
	return all
}

func (r *results) splitBrains() int { return r.vipdOverlaps().positive() }

// failed reports whether a run broke or two vipd hosts answered at once. A missed target is no failure.
func (r *results) failed() bool { return len(r.problems()) > 0 || r.splitBrains() > 0 }

// samples is a series of measurements. Its statistics are NaN if it has too few.
type samples []float64

// quantile returns the nearest-rank quantile.
func (s samples) quantile(share float64) float64 {
	if len(s) == 0 {
		return math.NaN()
	}
	return slices.Sorted(slices.Values(s))[max(1, int(math.Ceil(share*float64(len(s))-1e-9)))-1]
}

func (s samples) median() float64 { return s.quantile(0.5) }
func (s samples) min() float64    { return s.quantile(0) }
func (s samples) max() float64    { return s.quantile(1) }

// interval returns the 95 % confidence interval of the median. It assumes no distribution: the
// number of samples below the true median is binomial.
func (s samples) interval() (low, high float64) {
	n := float64(len(s))
	outside := int((n + 1 - 1.96*math.Sqrt(n)) / 2) // the rank of the lower end
	if outside < 1 {
		return math.NaN(), math.NaN()
	}
	sorted := slices.Sorted(slices.Values(s))
	return sorted[outside-1], sorted[len(s)-outside]
}

func (s samples) sum() (sum float64) {
	if len(s) == 0 {
		return math.NaN()
	}
	for _, v := range s {
		sum += v
	}
	return sum
}

func (s samples) mean() float64 { return s.sum() / float64(len(s)) }

// positive counts the samples above 0.
func (s samples) positive() int {
	return len(slices.DeleteFunc(slices.Clone(s), func(v float64) bool { return v <= 0 }))
}

// countPositive is positive as a statistic, which is NaN without samples.
func (s samples) countPositive() float64 {
	if len(s) == 0 {
		return math.NaN()
	}
	return float64(s.positive())
}

// over divides each sample by the one that base has from the same round.
func (s samples) over(base samples) (ratios samples) {
	for i := range min(len(s), len(base)) {
		ratios = append(ratios, s[i]/base[i])
	}
	return ratios
}
