package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
)

func main() { lab.Main(run) }

// run runs this program. The program starts itself again as the attacker, see strikeWord and
// enrolWord.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	if len(args) > 0 && args[0] == strikeWord {
		return beAttacker(ctx, args[1:], stdout, stderr)
	}
	if len(args) == 3 && args[0] == enrolWord {
		return beJoiner(ctx, args[1], args[2], stdout, stderr)
	}
	return lab.ProgramOf("attack", &siege{})(ctx, args, stdout, stderr)
}

// siege is a series of attacks.
type siege struct {
	seconds float64 // of each attack
	only    string  // the names of the attacks to run; empty: all
}

// Flags implements [lab.Command].
func (set *siege) Flags(f *flag.FlagSet) {
	f.Float64Var(&set.seconds, "seconds", 5, "how long each attack goes on")
	f.StringVar(&set.only, "only", "", "run only these attacks: NAME,…")
}

// Check implements [lab.Command].
func (set *siege) Check() error {
	for name := range strings.SplitSeq(set.only, ",") {
		if set.only != "" && !slices.Contains(names(), name) {
			return fmt.Errorf("there is no attack %q; there are %s", name, strings.Join(names(), ", "))
		}
	}
	return nil
}

func (set *siege) wants(a attack) bool {
	return set.only == "" || slices.Contains(strings.Split(set.only, ","), a.name)
}

func names() []string {
	var all []string
	for _, a := range attacks(loot{}) {
		all = append(all, a.name)
	}
	return all
}

// Do implements [lab.Command].
func (set *siege) Do(ctx context.Context, vipd string, stdout, _ io.Writer) (code int, err error) {
	rows, err := set.run(ctx, vipd, stdout)
	if slices.ContainsFunc(rows, row.broken) {
		code = 1
	}
	return code, err
}

// run builds the stage, and runs the attacks one after another. Each row is printed when its attack
// is over.
func (set *siege) run(ctx context.Context, vipd string, out io.Writer) (rows []row, err error) {
	s, err := newStage(ctx, vipd)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	s.introduce(out)
	for _, a := range attacks(loot{}) {
		if !set.wants(a) {
			continue
		}
		r, err := s.suffer(ctx, a, time.Duration(set.seconds*float64(time.Second)))
		if err != nil {
			return rows, fmt.Errorf("%s: %w", a.name, err)
		}
		rows = append(rows, r)
		r.write(out)
	}
	last, err := s.afterwards(ctx)
	last.write(out)
	return append(rows, last), errors.Join(err, s.Prober.Stop())
}
