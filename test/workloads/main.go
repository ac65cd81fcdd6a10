package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/vipd/vipd/test/debian"
	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/versus"
)

//go:embed debian
var debianScript string

func main() { lab.Main(command) }

// options are the flags.
type options struct {
	versus.Table
	deb, cache string
}

// command is a [lab.Program].
func command(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	o := options{Noun: "row", Form: "PROGRAM/CONDITION", Parallel: 4}
	f := flag.NewFlagSet("workloads", flag.ContinueOnError)
	f.SetOutput(stderr)
	f.StringVar(&o.deb, "package", "", "the .deb to install")
	f.StringVar(&o.cache, "cache", debian.DefaultCache(), "the directory in which the Debian of the hosts is kept")
	o.Flags(f)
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
	if err := o.Choose(rowNames()); err != nil {
		return err
	}
	if o.Lists {
		o.List(stdout)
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
		vipd:    vipd{deb: string(deb), detect: o.Detect},
		control: keepalived{detect: o.Detect},
		report:  versus.Report{Out: stdout},
		stderr:  stderr,
	}
	fmt.Fprintln(stdout, "Each pair of figures is vipd / keepalived.")
	err = versus.Run(ctx, t.jobs(ctx, o.Has), o.Parallel, 0)
	return errors.Join(err, context.Cause(ctx), t.report.Finish())
}
