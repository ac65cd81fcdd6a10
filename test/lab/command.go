package lab

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/vipd/vipd/internal/hint"
)

// Command is the work of a program with a command line that needs a vipd in a lab.
type Command interface {
	// Flags defines the flags of the program. The flag -vipd is defined already.
	Flags(f *flag.FlagSet)
	// Check returns an error if the flags are wrong.
	Check() error
	// Do does the work, and returns the exit code. vipd is the path of the program.
	Do(ctx context.Context, vipd string, stdout, stderr io.Writer) (code int, err error)
}

// Program is a whole program: it gets the arguments and returns the exit code.
type Program func(ctx context.Context, args []string, stdout, stderr io.Writer) int

// Main runs a program and exits with the program's code. SIGINT and SIGTERM end the context.
func Main(p Program) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := p(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// ProgramOf makes a program of a command. The program exits with 2 if the flags are wrong, and with
// 1 if Do fails.
func ProgramOf(name string, c Command) Program {
	return func(ctx context.Context, args []string, stdout, stderr io.Writer) int {
		f := flag.NewFlagSet(name, flag.ContinueOnError)
		f.SetOutput(stderr)
		vipd := f.String("vipd", "", "the vipd to run; built from this module if not given")
		c.Flags(f)
		if err := f.Parse(args); errors.Is(err, flag.ErrHelp) {
			return 0
		} else if err != nil {
			return 2 // f has said why
		}
		if err := c.Check(); err != nil {
			Complain(stderr, name, err)
			return 2
		}
		code, err := withVipd(ctx, *vipd, func(vipd string) (int, error) {
			return c.Do(ctx, vipd, stdout, stderr)
		})
		if err != nil {
			Complain(stderr, name, err)
			return 1
		}
		return code
	}
}

// withVipd calls do with the path of a vipd. If no path is given, withVipd builds a vipd first.
func withVipd(ctx context.Context, given string, do func(vipd string) (int, error)) (int, error) {
	if given != "" {
		return do(given)
	}
	dir, err := os.MkdirTemp("", "vipd-")
	if err != nil {
		return 0, fmt.Errorf("build vipd: %w", err)
	}
	defer os.RemoveAll(dir)
	built, err := BuildVipd(ctx, dir)
	if err != nil {
		return 0, err
	}
	return do(built)
}

// Complain writes an error for a person: the name of the program, the error, and the hint if there
// is one.
func Complain(w io.Writer, name string, err error) {
	fmt.Fprintf(w, "%s: %v\n", name, err)
	if h := hint.Of(err); h != "" {
		fmt.Fprintln(w, "hint:", h)
	}
}
