package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/lab"
)

func main() {
	if len(os.Args) == 3 && (os.Args[1] == ballastRole || os.Args[1] == serverRole) {
		lab.Complain(os.Stderr, "bench", playRole(os.Args[1], os.Args[2]))
		os.Exit(1)
	}
	lab.Main(lab.ProgramOf("bench", &bench{}))
}

// bench is one run of the command.
type bench struct {
	only  string
	scale float64
	docs  bool
	out   string

	vipd     string
	progress io.Writer
	began    time.Time // of the current section
}

// Flags implements [lab.Command].
func (b *bench) Flags(f *flag.FlagSet) {
	f.StringVar(&b.only, "only", "", "measure only these sections, separated by commas, and write only their tables: "+strings.Join(sectionNames(), ", "))
	f.Float64Var(&b.scale, "scale", 1, "multiply the numbers of runs by this factor; below 1 it also shrinks the busy host")
	f.BoolVar(&b.docs, "docs", true, "write the results into docs/ and the READMEs; without it, the saved results stay as they are")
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

func (b *bench) scaled(d time.Duration) time.Duration { return time.Duration(float64(d) * b.scale) }

// Do implements [lab.Command]. It exits with 1 for a split brain or a broken run.
func (b *bench) Do(ctx context.Context, vipd string, stdout, stderr io.Writer) (code int, err error) {
	b.vipd, b.progress = vipd, stderr
	if err := os.MkdirAll(b.out, 0o755); err != nil {
		return 1, err
	}
	saved, all := filepath.Join(b.out, "results.json"), newResults(ctx, b.scale)
	now := *all
	if !b.docs {
		saved = filepath.Join(b.out, "trial.json")
	} else if b.only != "" {
		// A table may need other sections too, which an earlier run has saved.
		switch earlier, err := load(saved, b.scale); {
		case err == nil:
			all = earlier
		case !errors.Is(err, fs.ErrNotExist):
			return 1, hint.Add(err, "choose another directory with -out, or add -docs=false")
		}
	}
	for todo := b.chosen(); len(todo) > 0 && ctx.Err() == nil; todo = todo[1:] {
		r := b.measure(ctx, todo[0])
		r.Commit = now.Commit
		r.Date = now.Date
		r.Alone = b.only != ""
		all.Sections[todo[0].name] = r
		failure := all.save(saved)
		if b.docs && ctx.Err() == nil {
			failure = errors.Join(failure, writeDocs(all, todo[0].name))
		}
		err = errors.Join(err, failure) // the other sections are still worth measuring
	}
	report := page(all)
	fmt.Fprint(stdout, report)
	err = errors.Join(err, os.WriteFile(filepath.Join(b.out, "report.md"), []byte(report), 0o644))
	if all.failed() {
		code = 1
	}
	return code, errors.Join(err, ctx.Err())
}

func (b *bench) chosen() []section {
	return slices.DeleteFunc(sections(), func(s section) bool { return b.only != "" && !slices.Contains(strings.Split(b.only, ","), s.name) })
}

// note reports the progress of a section.
func (b *bench) note(format string, args ...any) {
	fmt.Fprintf(b.progress, "  after %v: %s\n", time.Since(b.began).Round(100*time.Millisecond), fmt.Sprintf(format, args...))
}

// measure makes all runs of a section, unless it hangs.
func (b *bench) measure(ctx context.Context, s section) *record {
	ctx, cancel := context.WithTimeout(ctx, s.hungAfter(b.scale))
	defer cancel()
	r := &record{Samples: make(map[string]samples)}
	b.began = time.Now()
	fmt.Fprintf(b.progress, "%s %s begins; at full scale it takes about %d s\n", b.began.Format(time.TimeOnly), s.name, s.seconds)
	if err := s.measure(ctx, b, r); err != nil {
		r.fail(err)
	}
	fmt.Fprintf(b.progress, "%s took %v; problems: %q\n", s.name, time.Since(b.began).Round(time.Second), r.Problems)
	return r
}
