package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"time"
)

// list is where the survivors stand that are accepted.
const list = "test/mutate/accepted.txt"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	f := flag.NewFlagSet("mutate", flag.ContinueOnError)
	f.SetOutput(stderr)
	only := regexp.MustCompile("")
	f.Func("only", "make only the changes whose names match this regular expression, for example ^election/lease/", func(s string) (err error) {
		only, err = regexp.Compile(s)
		return err
	})
	verbose := f.Bool("v", false, "print the verdict on each change, the test that has noticed it, and the CPU time")
	if err := f.Parse(args); errors.Is(err, flag.ErrHelp) {
		return 0
	} else if err != nil {
		return 2
	}
	accepted, err := readAccepted(list)
	if err != nil {
		fmt.Fprintln(stderr, "mutate:", err)
		return 1
	}
	survive := 0
	for _, t := range targets {
		began := cpuTime()
		results, err := t.judge(ctx, only, accepted)
		if err != nil {
			fmt.Fprintf(stderr, "mutate: %s: %v\n", t.dir, err)
			return 1
		}
		count := map[verdict]int{}
		for _, r := range results {
			if count[r.verdict]++; r.verdict == survives {
				fmt.Fprintf(stdout, "%s # (line %d)\n", r.name, r.line)
			} else if *verbose && r.verdict != untried {
				fmt.Fprintf(stdout, "\t%.2f s\t%s %s\t%s\n", r.cpu.Seconds(), r.test, map[verdict]string{fails: "fails", hangs: "hangs"}[r.verdict], r.name)
			}
		}
		if len(results) > 0 {
			fmt.Fprintf(stdout, "%s: %d mutants in %v of CPU time: %d fail a test, %d hang one, %d are accepted, %d survive\n", t, len(results),
				(cpuTime() - began).Round(time.Second), count[fails], count[hangs], count[untried], count[survives])
		}
		survive += count[survives]
	}
	if survive > 0 {
		fmt.Fprintf(stderr, "mutate: no test notices these changes: write one, or add the line to %s with the reason in place of the number\n", list)
		return 1
	}
	return 0
}

// cpuTime returns the user and system time of all builds and tests that have ended.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// readAccepted returns the reason for each mutant that may survive. A line is the mutant's name, " # " and the reason.
func readAccepted(file string) (map[string]string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	accepted := make(map[string]string)
	for line := range strings.Lines(string(text)) {
		name, reason, _ := strings.Cut(strings.TrimSpace(line), " # ")
		if reason == "" {
			return nil, fmt.Errorf("%s: no reason for %q", file, name)
		}
		accepted[name] = reason
	}
	return accepted, nil
}
