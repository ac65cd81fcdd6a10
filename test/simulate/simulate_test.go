package simulate

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/cryptotest"
	"time"
)

const defaultSeeds = 16

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seeds     = flag.Uint64("seeds", defaultSeeds, "how many seeds, unless -hours is given")
	hours     = flag.Float64("hours", 0, "simulated hours")
	detect    = flag.Duration("detect", 0, "the detect time; 0: another for each seed")
	rule      = flag.String("rule", "",
		`the profile that looks for what this rule prevents, or "store", "timing", "restore", "fencing", "watchdog", `+
			`"pair", "slow", "regrouping" or "operations"; by default a mix`)
	child = flag.Uint64("child", 0, "used by the test itself: it is one of so many processes")
)

// report is what a process reports of one seed, as a line of JSON.
type report struct {
	Seed   uint64
	Result *Result // nil: the seed begins
}

// TestSimulate runs seeds, one after another in a process for each core: one bubble
// is quickest on one core, and replays best there.
func TestSimulate(t *testing.T) {
	if *child > 0 {
		runSeeds(t)
		return
	}
	began := time.Now()
	r := reader{T: t, limit: *hours}
	for i := range uint64(runtime.NumCPU()) {
		r.start(i, uint64(runtime.NumCPU()))
	}
	r.running.Wait()
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_CHILDREN, &used); err != nil {
		t.Fatal(err)
	}
	cpu := time.Duration(used.Utime.Nano() + used.Stime.Nano())
	t.Logf("%s; in %s (%s of CPU time: %.0f simulated hours in a minute of it)", r.all, time.Since(began).Round(time.Second), cpu.Round(time.Second),
		r.all.Virtual.Hours()/cpu.Minutes())
	t.Log(r.coverage.String())
	for _, statement := range missingVerdicts(*hours, r.coverage) {
		t.Errorf("no verdict in %.0f simulated hours: %s", r.all.Virtual.Hours(), statement)
	}
	if isDefaultRun() && r.coverage.Verdicts[invBestHolds.statement].Times == 0 {
		t.Errorf("no verdict in the default seeds: %s", invBestHolds.statement)
	}
	if r.all.Runs == 0 || r.all.Faults == 0 || r.all.Openings == 0 {
		t.Error("nothing has happened")
	}
}

func isDefaultRun() bool {
	return *hours == 0 && *firstSeed == 1 && *seeds == defaultSeeds && *rule == "" && *detect == 0
}

// longRun is the least number of simulated hours in which each invariant must reach a verdict.
const longRun = 100

// isEnough reports whether a run for the wanted hours can end. Some invariants get a verdict in one seed of a hundred, so
// a long run that lacks one goes on, for up to three times as long.
func isEnough(wanted, simulated float64, c Coverage) bool {
	if len(missingVerdicts(wanted, c)) > 0 {
		return simulated >= 3*wanted
	}
	return simulated >= wanted
}

// missingVerdicts returns the invariants that a run of so many hours should have tested, and has not.
func missingVerdicts(hours float64, c Coverage) []string {
	if hours < longRun {
		return nil
	}
	return c.Untested()
}

// runSeeds runs every child-th seed from the first seed on, and reports to stdout.
func runSeeds(t *testing.T) {
	debug.SetTraceback("all") // of a panic
	out := json.NewEncoder(os.Stdout)
	for i := uint64(0); *hours > 0 || i < *seeds; i += *child {
		seed := *firstSeed + i
		_ = out.Encode(report{Seed: seed})
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := runSeed(t, seed, profile(seed))
			if len(r.Broken) > 0 {
				r.Timeline += r.events.save(seed)
			} else {
				r.Timeline = ""
			}
			_ = out.Encode(report{seed, &r})
		})
	}
}

func profile(seed uint64) Profile { return profileOf(*rule, seed) }

// profileOf returns the profile with a name, see the flag -rule.
func profileOf(name string, seed uint64) Profile {
	p, narrow := Narrow[name]
	switch {
	case name == "store":
		p = Everything(seed).withStore()
	case name == "detect" && seed%3 == 1:
		p.Groups = true
	case name == "detect" && seed%3 == 2:
		p = withDetectChanges(stored("store away"))
		p.Detect = 20 * time.Second // above 5 s, the promise of the witness depends on detect
	case name == "cloud" && seed%3 == 0:
		p = Operations(seed).withCloud()
	case name == "cloud":
		p = Everything(seed).withCloud()
	case name == "timing", name == "" && seed%16 == 11:
		p = Timing(seed)
	case name == "restore", name == "" && seed%16 == 7:
		p = Restores(seed)
	case name == "watchdog", name == "" && seed%16 == 10:
		p = Watchdogs(seed)
	case name == "fencing", name == "" && seed%8 == 2:
		p = Fencing(seed)
	case name == "pair":
		p = Pairs(seed)
	case name == "" && seed%16 == 15:
		p = Pairs(seed / 16) // it goes by the lowest bits too
	case name == "slow":
		p = Slowness(seed)
	case name == "" && seed%32 == 20:
		p = Slowness(seed / 32) // it goes by the lowest bits too
	case name == "regrouping":
		p = regrouping(seed)
	case name == "operations", name == "" && seed%8 == 6:
		p = Operations(seed)
	case !narrow:
		p = Everything(seed)
	}
	if *detect != 0 {
		p.Detect = *detect
	}
	return p
}

// regrouping returns one of the profiles of [Operations] that have three hosts, fencing and items.
func regrouping(seed uint64) Profile {
	for ; ; seed += 1 << 32 {
		if p := Operations(seed); p.Roaming && !p.Stored {
			return p
		}
	}
}

var mutexWaiter = regexp.MustCompile(`(?s)goroutine [^\n]*\[sync\.(RW)?Mutex.*?\n\n`)

// runSeed runs one seed. It seeds all sources of random numbers that can be seeded: raft uses
// math/rand, and the ids of members come from crypto/rand.
func runSeed(t *testing.T, seed uint64, p Profile) Result {
	ended := make(chan struct{})
	defer close(ended)
	go watchProgress(seed, ended)
	setRandom(t, seed)
	return Run(t, seed, p)
}

func setRandom(t *testing.T, seed uint64) {
	t.Setenv("GODEBUG", "randseednop=0")
	rand.Seed(int64(seed)) //nolint:staticcheck // the source that raft uses has no other
	cryptotest.SetGlobalRandom(t, seed)
}

// reader collects the reports of the processes.
type reader struct {
	*testing.T
	limit   float64
	running sync.WaitGroup

	mu       sync.Mutex
	all      Totals
	coverage Coverage
	enough   bool
	children []*exec.Cmd
}

func (r *reader) start(i, n uint64) {
	args := []string{
		"-test.run=^TestSimulate$", "-test.timeout=0", fmt.Sprintf("-child=%d", n), fmt.Sprintf("-seed=%d", *firstSeed+i),
		fmt.Sprintf("-seeds=%d", *seeds-min(i, *seeds)), fmt.Sprintf("-hours=%g", *hours), fmt.Sprintf("-detect=%s", *detect), "-rule=" + *rule,
	}
	cmd := exec.Command(os.Args[0], args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		r.Fatal(err)
	}
	started := make(chan error)
	r.running.Go(func() {
		runtime.LockOSThread() // the signal comes when the thread ends that started the child
		defer runtime.UnlockOSThread()
		started <- cmd.Start()
		last, rest := r.read(bufio.NewScanner(stdout))
		if err := cmd.Wait(); err != nil && !r.done() {
			r.Errorf("seed %d: the process has ended: %v\n%s\n%s", last, err, rest, tail(stderr.Bytes()))
		}
	})
	if err := <-started; err != nil {
		r.Fatal(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.children = append(r.children, cmd)
}

// read reads the reports of one process. It returns the seed that began last, and all other output.
func (r *reader) read(lines *bufio.Scanner) (last uint64, rest []byte) {
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var one report
		if json.Unmarshal(lines.Bytes(), &one) != nil {
			rest = append(append(rest, lines.Bytes()...), '\n')
			continue
		}
		if last = one.Seed; one.Result != nil {
			r.take(one)
		}
	}
	return last, tail(rest)
}

func (r *reader) take(one report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.enough {
		return
	}
	r.all.Add(one.Result.Totals)
	r.coverage.Add(one.Result.Coverage)
	if len(one.Result.Broken) > 0 {
		r.Errorf("seed %d: %q\n%s", one.Seed, one.Result.Broken, one.Result.Timeline)
	}
	if r.limit > 0 && isEnough(r.limit, r.all.Virtual.Hours(), r.coverage) {
		r.enough = true
		for _, c := range r.children {
			_ = c.Process.Kill()
		}
	}
}

func (r *reader) done() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.enough
}

// tail returns the end of a long output, from the panic on if there is one.
func tail(b []byte) []byte {
	if locked := mutexWaiter.FindAll(b, 4); locked != nil { // why a seed stands still
		return bytes.Join(locked, nil)
	}
	if i := bytes.Index(b, []byte("panic:")); i >= 0 {
		b = b[i:]
		return b[:min(len(b), 8<<10)]
	}
	return slices.Clone(b[max(0, len(b)-8<<10):])
}
