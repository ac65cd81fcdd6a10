package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/test/lab"
)

func main() { lab.Main(lab.ProgramOf("bench", &bench{})) }

// bench is one run of the command.
type bench struct {
	only  string
	scale float64
	limit time.Duration
	docs  bool
	out   string

	vipd     string
	progress io.Writer
}

// Flags implements [lab.Command].
func (b *bench) Flags(f *flag.FlagSet) {
	f.StringVar(&b.only, "only", "", "measure only these sections, separated by commas: "+strings.Join(sectionNames(), ", "))
	f.Float64Var(&b.scale, "scale", 1, "multiply the number of runs by this factor")
	f.DurationVar(&b.limit, "limit", 21*time.Minute, "end after this time, with the samples so far")
	f.BoolVar(&b.docs, "docs", true, "write the results into docs/ and the READMEs")
	f.StringVar(&b.out, "out", "dist/bench", "directory for the samples and logs")
}

// Check implements [lab.Command].
func (b *bench) Check() error {
	for name := range strings.SplitSeq(b.only, ",") {
		if b.only != "" && !slices.Contains(sectionNames(), name) {
			return fmt.Errorf("unknown section %q; there are %s", name, strings.Join(sectionNames(), ", "))
		}
	}
	if !(b.scale > 0) {
		return errors.New("-scale must be greater than 0")
	}
	if _, err := os.Stat(pagePath); err != nil {
		return fmt.Errorf("run this in the repository's root: %w", err)
	}
	return nil
}

// runs scales a number of runs.
func (b *bench) runs(n int) int { return max(1, int(float64(n)*b.scale+0.5)) }

// Do implements [lab.Command]. It exits with 1 if a run failed or two vipd hosts answered at once,
// but not for a missed target.
func (b *bench) Do(ctx context.Context, vipd string, stdout, stderr io.Writer) (code int, err error) {
	b.vipd, b.progress = vipd, stderr
	ctx, cancel := context.WithTimeout(ctx, b.limit)
	defer cancel()
	if err := os.MkdirAll(b.out, 0o755); err != nil {
		return 1, err
	}
	saved, all := filepath.Join(b.out, "results.json"), newResults(ctx, b.scale)
	if b.only == restartSection { // its table names its own commit, and leaves the other results alone
		saved = filepath.Join(b.out, "restart.json")
	}
	if b.only != "" && b.only != restartSection {
		all.resume(saved)
	}
	for _, s := range sections() {
		if b.only != "" && !slices.Contains(strings.Split(b.only, ","), s.name) || ctx.Err() != nil {
			continue
		}
		all.Sections[s.name] = b.measure(ctx, s)
		switch err = all.save(saved); {
		case err != nil || !b.docs:
		case b.only == restartSection:
			err = update(pagePath, restartBlock(all))
		default:
			err = writeDocs(all)
		}
		if err != nil {
			return 1, err
		}
	}
	if b.only == restartSection {
		fmt.Fprint(stdout, restartBlock(all).text)
	} else {
		fmt.Fprint(stdout, page(all))
	}
	if len(all.problems()) > 0 || all.splitBrains() > 0 {
		code = 1
	}
	return code, ctx.Err()
}

// measure runs a section until it is complete or its time is up.
func (b *bench) measure(ctx context.Context, s section) *record {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(float64(s.limit)*max(1, b.scale)))
	defer cancel()
	r, began := &record{Samples: make(map[string]samples)}, time.Now()
	fmt.Fprintf(b.progress, "%s %s begins\n", began.Format(time.TimeOnly), s.name)
	if err := s.measure(ctx, b, r); err != nil {
		r.fail(err)
	}
	fmt.Fprintf(b.progress, "%s took %v; problems: %q\n", s.name, time.Since(began).Round(time.Second), r.Problems)
	return r
}
