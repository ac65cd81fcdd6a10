package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"time"

	"github.com/vipd/vipd/test/debian"
	"github.com/vipd/vipd/test/lab"
)

//go:embed debian
var debianScript string

func main() { lab.Main(command) }

// options are the flags.
type options struct {
	deb, cache string
	rows       string
	detect     time.Duration
	parallel   int
	list       bool
}

// command is a [lab.Program].
func command(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	var o options
	f := flag.NewFlagSet("workloads", flag.ContinueOnError)
	f.SetOutput(stderr)
	f.StringVar(&o.deb, "package", "", "the .deb to install")
	f.StringVar(&o.cache, "cache", debian.DefaultCache(), "the directory in which the Debian of the hosts is kept")
	f.StringVar(&o.rows, "rows", "", "run only the rows whose names, PROGRAM/CONDITION, match this `regexp`")
	f.DurationVar(&o.detect, "detect", 0, "the detection time of both systems; 0 leaves each its default")
	f.IntVar(&o.parallel, "parallel", 4, "how many programs run at the same time")
	f.BoolVar(&o.list, "list", false, "print the names of the rows instead of running them")
	if f.Parse(args) != nil {
		return 2 // f has said why
	}
	if err := o.run(ctx, stdout, stderr); err != nil {
		lab.Complain(stderr, "workloads", err)
		return 1
	}
	return 0
}

func (o options) run(ctx context.Context, stdout, stderr io.Writer) error {
	names, err := regexp.Compile(o.rows)
	if err != nil {
		return err
	}
	chosen := choose(programs(), names)
	switch {
	case len(chosen) == 0:
		return fmt.Errorf("no row matches %q; -list prints their names", o.rows)
	case o.parallel < 1:
		return errors.New("-parallel must be at least 1")
	case o.list:
		list(chosen, stdout)
		return nil
	}
	deb, err := os.ReadFile(o.deb)
	if err != nil {
		return err
	}
	root, err := debian.Root(ctx, debianScript, o.cache, stdout)
	if err != nil {
		return err
	}
	t := &table{
		root:    root,
		vipd:    vipd{deb: string(deb), detect: o.detect},
		control: keepalived{detect: o.detect},
		report:  &report{stdout: stdout, stderr: stderr},
	}
	err = t.run(ctx, chosen, o.parallel)
	return errors.Join(err, t.report.finish())
}
