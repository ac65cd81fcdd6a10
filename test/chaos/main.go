package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/vipd/vipd/test/lab"
)

func main() { lab.Main(lab.ProgramOf("chaos", &settings{})) }

// settings has the values of the flags.
type settings struct {
	seed    uint64
	minutes float64
	hosts   int
	detect  time.Duration
	version string
	out     string
	page    string
}

// Flags implements [lab.Command].
func (s *settings) Flags(f *flag.FlagSet) {
	f.Uint64Var(&s.seed, "seed", 1, "of the faults")
	f.Float64Var(&s.minutes, "minutes", 2, "how long faults go on; the round that has begun by then is the last")
	f.IntVar(&s.hosts, "hosts", 3, "2 … 9; 2 have a witness in a store")
	f.DurationVar(&s.detect, "detect", 500*time.Millisecond, "vipd's detect")
	f.StringVar(&s.version, "version", "", "of that vipd, for the page")
	f.StringVar(&s.out, "out", "", "directory for the page and the logs; dist/chaos-SEED if not given")
	f.StringVar(&s.page, "page", "", "only write the page again from this run.json")
}

// Check implements [lab.Command].
func (s *settings) Check() error {
	if s.hosts < 2 || s.hosts > 9 {
		return fmt.Errorf("-hosts %d: 2 to 9 are possible", s.hosts)
	}
	if s.out == "" {
		s.out = filepath.Join("dist", fmt.Sprintf("chaos-%d", s.seed))
	}
	return nil
}

// Do implements [lab.Command].
func (s *settings) Do(ctx context.Context, vipd string, stdout, _ io.Writer) (code int, err error) {
	var rec record
	if s.page != "" {
		rec, err = load(s.page)
	} else {
		rec, err = wreak(ctx, *s, vipd, stdout)
	}
	if len(rec.Rounds) > 0 { // after an error the rounds so far are still of interest
		err = errors.Join(err, keep(rec, s.out))
		rec.write(stdout)
		fmt.Fprintf(stdout, "\ntimeline: %s\n", filepath.Join(s.out, pageName))
	}
	switch {
	case !rec.good():
		code = 1
	case rec.late() > 0:
		code = codeLate
	}
	return code, err
}

// codeLate is the exit code if the only problem was that a holder came back late.
const codeLate = 3

// wreak builds a lab and runs the rounds in the lab.
func wreak(ctx context.Context, s settings, vipd string, progress io.Writer) (rec record, err error) {
	if err := os.MkdirAll(s.out, 0o755); err != nil {
		return rec, err
	}
	grace := time.Duration(s.seed%2) * 2 * time.Second
	r, err := newRig(ctx, vipd, s.hosts, s.detect, grace)
	if err != nil {
		return rec, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	rounds, err := r.rounds(ctx, s, progress)
	rec, gathered := r.record(s.seed, rounds)
	rec.Version = s.version
	return rec, errors.Join(err, gathered, r.keepLogs(s.out), r.Prober.Stop())
}

// rounds waits until one host holds, and then runs rounds until the time is over or ctx ends. It
// stops early after a round in which two hosts answered, no holder came back, or the lab failed.
func (r *rig) rounds(ctx context.Context, s settings, progress io.Writer) ([]round, error) {
	settling, cancel := context.WithTimeout(ctx, waitLimit)
	defer cancel()
	if _, err := r.whole(settling); err != nil {
		return nil, err
	}
	possible, err := r.possible(progress)
	if err != nil {
		return nil, err
	}
	stopClient := r.startClient(ctx)
	defer func() { r.audits = stopClient() }()
	var rounds []round
	for end := time.Now().Add(time.Duration(s.minutes * float64(time.Minute))); ctx.Err() == nil && time.Now().Before(end); {
		number := len(rounds) + 1
		faults := plan(s.seed, number, len(r.Hosts), possible)
		if number%longEvery == 0 {
			faults = planLong(s.seed, number, possible)
		}
		done, err := r.round(ctx, number, faults)
		if ctx.Err() != nil {
			break // an interrupted round proves nothing
		}
		rounds = append(rounds, done)
		r.tell(progress, done)
		two := r.Prober.Timeline(done.From).Overlap() > 0
		if err != nil || done.Failure != "" || two {
			return rounds, err
		}
	}
	return rounds, nil
}

// tell prints a line about a round.
func (r *rig) tell(w io.Writer, done round) {
	r.mu.Lock()
	rec := record{Faults: r.faults, Detect: r.detect, Hosts: make([]string, len(r.Hosts))}
	r.mu.Unlock()
	outcome := fmt.Sprintf("%s back after %s", done.Holder, lab.Millis(done.Back))
	switch {
	case done.Failure != "":
		outcome = "NOT BACK: " + done.Failure
	case done.Back > rec.limit():
		outcome += ", LATE"
	}
	fmt.Fprintf(w, "%4d  %9s  %s; %s\n", done.Number, at(done.From), labels(rec.active(done.From, done.To)), outcome)
}

// keep writes the page and its data.
func keep(rec record, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	text, err := json.Marshal(rec)
	if err != nil {
		return err
	}
	page, err := render(rec)
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(filepath.Join(dir, "run.json"), text, 0o644), os.WriteFile(filepath.Join(dir, pageName), page, 0o644))
}

func load(file string) (rec record, err error) {
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &rec)
	}
	return rec, err
}
