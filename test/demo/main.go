package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/vipd/vipd/test/lab"
)

func main() { lab.Main(lab.ProgramOf("demo", &show{})) }

// show is the command of the demo.
type show struct {
	picture string // the file for the picture of the crash; "" for none
}

func (s *show) Flags(f *flag.FlagSet) {
	f.StringVar(&s.picture, "picture", "", "also draw the crash of the leader into this SVG file")
}

func (*show) Check() error { return nil }

// Do returns 0 if the address moved in each act and two hosts never answered at once.
func (s *show) Do(ctx context.Context, vipd string, stdout, _ io.Writer) (code int, err error) {
	on, err := newStage(vipd, newScreen(stdout))
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, on.Close()) }()
	safe, err := on.faults(ctx, s.picture)
	if !safe {
		code = 1
	}
	return code, errors.Join(err, on.Prober.Stop())
}

// faults forms a cluster, and lets one fault follow another. Unless picture is "", it draws the first one there.
func (s *stage) faults(ctx context.Context, picture string) (safe bool, err error) {
	if err := s.cluster(ctx); err != nil {
		return false, err
	}
	var outcomes []outcome
	for i, a := range acts() {
		o, err := s.perform(ctx, i+1, a)
		if err != nil {
			return false, fmt.Errorf("%s: %w", a.title, err)
		}
		outcomes = append(outcomes, o)
	}
	safe = s.conclude(0, outcomes)
	if picture == "" {
		return safe, nil
	}
	return safe, os.WriteFile(picture, []byte(drawCrash(outcomes[0])), 0o644)
}
