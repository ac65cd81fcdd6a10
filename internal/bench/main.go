package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/lab"
)

func main() { lab.Main(lab.ProgramOf("bench", &settings{})) }

const usualDetect = 500 * time.Millisecond // vipd's default

// settings has the values of the flags, and the vipd to measure.
type settings struct {
	runs, seldomRuns, peerRuns, azureRuns int
	witnessRuns                           int
	threshold                             int
	faults, peerFaults                    int
	only, systems, events                 string
	idle                                  time.Duration
	vipd                                  string
	prepare                               bool
	json, markdown                        string
	seed                                  uint64
}

// Flags implements [lab.Command].
func (s *settings) Flags(f *flag.FlagSet) {
	f.IntVar(&s.runs, "runs", 30, "how often vipd meets each of crash, transfer, sigterm and check, and moves under load (web)")
	f.IntVar(&s.seldomRuns, "seldom-runs", 5, "how often vipd meets each of the other faults")
	f.IntVar(&s.peerRuns, "peer-runs", 4, "how often keepalived meets each fault; its timers hardly vary, so more than a few, such as 30, only take longer")
	f.IntVar(&s.azureRuns, "azure-runs", 5, "how often, but at most -runs, each system meets each event behind Azure's load balancer (azure); 0 leaves this out")
	f.IntVar(&s.witnessRuns, "witness-runs", 5, "how often two hosts with a witness in a store meet each loss, with each of four stores (witness); 0 leaves this out")
	f.IntVar(&s.threshold, "threshold", 1, "how many health probes in a row must succeed before Azure's load balancer sends to a host (azure)")
	f.StringVar(&s.events, "events", "", "behind Azure's load balancer, measure only these events, separated by commas: "+strings.Join(azureEvents(), ", "))
	f.IntVar(&s.faults, "faults", 100, "random faults for vipd")
	f.IntVar(&s.peerFaults, "peer-faults", 40, "random faults for keepalived")
	f.StringVar(&s.only, "only", "", "measure only these, separated by commas: "+strings.Join(parts(), ", "))
	f.StringVar(&s.systems, "systems", "", "measure only these columns, separated by commas: "+strings.Join(systems(), ", "))
	f.DurationVar(&s.idle, "idle", 30*time.Second, "how long to watch idle daemons, and a holder that is scraped and watched (scrape)")
	f.BoolVar(&s.prepare, "prepare", false, "for web, httpd is started by hooks.prepare and ended gently; without, a plain notify script does both")
	f.StringVar(&s.markdown, "markdown", "", "also write the tables to this file, as they stand in docs/benchmarks.md")
	f.StringVar(&s.json, "json", "", "also write each single measurement to this file, as JSON")
	f.Uint64Var(&s.seed, "seed", 1, "of the random faults")
}

// Check implements [lab.Command].
func (s *settings) Check() error {
	for _, known := range []struct{ given, all []string }{{list(s.only), parts()}, {list(s.systems), systems()}, {list(s.events), azureEvents()}} {
		for _, name := range known.given {
			if !slices.Contains(known.all, name) {
				return fmt.Errorf("unknown name %q; there are %s", name, strings.Join(known.all, ", "))
			}
		}
	}
	return nil
}

func list(commas string) []string {
	if commas == "" {
		return nil
	}
	return strings.Split(commas, ",")
}

// These parts run only by themselves. They measure many groups of addresses in one daemon, and many
// addresses in one group.
const (
	onlyGroups    = "groups"
	onlyAddresses = "addresses"
)

func (s *settings) doGroups(ctx context.Context, stdout, stderr io.Writer) (code int, err error) {
	var all []grouped
	for _, n := range groupCounts {
		fmt.Fprintf(stderr, "%d groups\n", n)
		g, err := measureGroups(ctx, *s, n)
		if err != nil {
			writeGroups(stdout, all)
			return 1, err
		}
		all = append(all, g)
	}
	writeGroups(stdout, all)
	return 0, nil
}

func parts() []string {
	names := []string{"idle", "scrape", onlyGroups, onlyAddresses}
	for _, s := range scenarios() {
		names = append(names, s.id)
	}
	return append(names, "random", "web", "azure", "witness")
}

// azureEvents lists the events that are measured behind Azure's load balancer.
func azureEvents() (names []string) {
	for _, s := range azureScenarios() {
		names = append(names, s.id)
	}
	return names
}

// otherDetects are the other values of detect, which are measured only with crashes and transfers.
var otherDetects = []time.Duration{100 * time.Millisecond, 200 * time.Millisecond, time.Second}

// oneProcessor is vipd with one thread at a time, which is measured only while nothing happens.
const oneProcessor = "vipd-one"

func systems() []string {
	names := []string{"vipd", oneProcessor}
	for _, detect := range otherDetects {
		names = append(names, "vipd-"+detect.String())
	}
	return append(names, "vipd-after", "vipd-relay", "keepalived", "keepalived-fast")
}

// wants reports whether to measure the column with this name.
func (s *settings) wants(system string) bool {
	return s.systems == "" || slices.Contains(list(s.systems), system)
}

// Do implements [lab.Command].
func (s *settings) Do(ctx context.Context, vipd string, stdout, stderr io.Writer) (code int, err error) {
	s.vipd = vipd
	switch s.only {
	case onlyGroups:
		return s.doGroups(ctx, stdout, stderr)
	case onlyAddresses:
		return 0, s.doAddresses(ctx, stdout)
	}
	columns, azure := measureAll(ctx, *s, stderr)
	if slices.ContainsFunc(slices.Concat(columns, azure), func(c column) bool { return c.Detect > 0 && (c.overlapped() || len(c.Failed) > 0) }) {
		code = 1
	}
	pairs := measurePairs(ctx, *s, stderr)
	if slices.ContainsFunc(pairs, func(p pair) bool { return p.Failed != "" || p.overlapped() }) {
		code = 1
	}
	if err := report(stdout, *s, columns, azure); err != nil || len(pairs) == 0 {
		return code, err
	}
	fmt.Fprintln(stdout)
	writePairs(stdout, pairs)
	return code, nil
}

// measureAll measures vipd alone on the machine, and then both variants of keepalived at the same
// time. These are idle almost always, and their timers are too slow to be disturbed.
func measureAll(ctx context.Context, s settings, progress io.Writer) (columns, azure []column) {
	b := &bench{
		only: list(s.only), web: apache, azureRuns: min(s.runs, s.azureRuns), events: list(s.events), threshold: s.threshold, idle: s.idle, seed: s.seed,
		progress: &sharedWriter{w: progress},
	}
	if s.prepare {
		b.web = gentleApache
	}
	if s.only != "azure" && s.only != "witness" {
		for _, group := range contestants(s) {
			columns = append(columns, sideBySide(group, func(c contestant) column { return b.measure(ctx, c) })...)
		}
	}
	for i := range columns {
		columns[i].Prepared = s.prepare && columns[i].Detect > 0
	}
	if b.azureRuns > 0 && (len(b.only) == 0 || slices.Contains(b.only, "azure")) {
		for _, group := range onAzure(s) {
			azure = append(azure, sideBySide(group, func(c contestant) column { return b.measureAzure(ctx, c) })...)
		}
	}
	return columns, azure
}

// sideBySide measures all contestants of a group at the same time.
func sideBySide(group []contestant, measure func(contestant) column) []column {
	measured := make([]column, len(group))
	var all sync.WaitGroup
	for i, c := range group {
		all.Go(func() { measured[i] = measure(c) })
	}
	all.Wait()
	return measured
}

// contestants returns the wanted contestants. Contestants in one group are measured at the same
// time.
func contestants(s settings) [][]contestant {
	var groups [][]contestant
	if s.wants("vipd") {
		groups = append(groups, []contestant{vipd(s, lab.VipdConfig{Detect: usualDetect})})
	}
	if s.wants(oneProcessor) {
		single := vipd(s, lab.VipdConfig{Detect: usualDetect, Environment: []string{"GOMAXPROCS=1"}})
		single.detail, single.only = "GOMAXPROCS=1", []string{"idle"}
		groups = append(groups, []contestant{single})
	}
	for _, detect := range otherDetects {
		if s.wants("vipd-" + detect.String()) {
			other := vipd(s, lab.VipdConfig{Detect: detect, More: fmt.Sprintf("admin: {listen: '0.0.0.0:%d'}", adminPort)})
			other.only = []string{"crash", "transfer"}
			if detect == otherDetects[0] { // the shortest lease is the easiest to lose
				other.only = append(other.only, "scrape")
			}
			groups = append(groups, []contestant{other})
		}
	}
	var peers []contestant
	if s.wants("keepalived") {
		peers = append(peers, keepalived(s, "defaults", 0, 1))
	}
	if s.wants("keepalived-fast") {
		peers = append(peers, keepalived(s, "advert_int 0.1", 100*time.Millisecond, 1))
	}
	return append(groups, peers)
}

// sharedWriter lets several goroutines write whole lines.
type sharedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (s *sharedWriter) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.w.Write(b)
}
