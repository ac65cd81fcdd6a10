package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

// target is what of a package is changed, and which tests must notice.
type target struct {
	dir       string
	files     []string
	functions []string // in which safety is decided; the others say when, not whether
	tests     []string // files of tests that must notice, the quickest first
	slow      string   // tests in them that take seconds, as a regular expression
	plain     bool     // the package has no property tests, and so lacks their flags
}

var targets = []target{
	{
		dir: "election/lease", slow: "^$", files: []string{"protocol.go", "silence.go", "report.go", "guard.go", "heartbeat.go", "view.go", "bound.go", "restored.go", "restart.go"},
		tests: []string{"protocol_test.go", "stored_test.go", "guard_test.go", "heartbeat_test.go", "view_test.go", "restart_test.go", "property_test.go"},
		functions: []string{
			"NewProtocol", "Acknowledged", "extend", "voters", "majority", "open", "fault", "promise", "mayFollow", "checkLeader", "mayVote", "vote", "recordCandidacy",
			"checkVote", "boundToOther", "Abdicate", "close", "HasAbdicated", "silent", "maySend", "stepAsideIfHung", "acceptTimeoutNow", "checkMayTakeOver", "SetFitness", "Current",
			"handleAppend", "handleVote", "eligible", "handleTimeoutNow", "checkResponse", "append", "TimeoutNow",
			"handleSerially", "Hear", "tryFastAck", "recordResponse", "Speak", "Answered", "Configuration", "decodeBound", "learnBound", "SetRestored",
			"Suspend", "ResumeProtocol", "carried",
		},
	},
	{
		dir: "election", slow: "^$", plain: true, files: []string{"claims.go"}, tests: []string{"grants_test.go"},
		functions: []string{"loadStored", "next", "Granted", "submit", "filterClaim", "persist", "record"},
	},
	{
		dir: "election/cluster", slow: "^$", plain: true, files: []string{"claim.go"}, tests: []string{"claim_test.go"},
		functions: []string{"Equal", "withClaim", "Disputes"},
	},
	{
		dir: "daemon", slow: "^$", plain: true, files: []string{"grants.go"}, tests: []string{"grants_test.go", "firstgrant_test.go"},
		functions: []string{"guard", "check", "allow", "SetDeadline", "Bind"},
	},
	{
		dir: "agent", slow: "^$", files: []string{"step.go", "lease.go", "addresses.go", "fence.go", "state.go"},
		tests:     []string{"fence_test.go", "step_test.go", "lease_test.go", "restart_test.go", "property_test.go", "addresses_test.go", "interference_test.go", "agent_test.go"},
		functions: []string{"Step", "noteLease", "noteDrift", "hold", "release", "unbind", "cleared", "advanceFencing", "noteClaimed", "noteFenced", "mayHold", "mayBind"},
	},
	{
		dir: "vip", files: []string{"gate.go", "binder.go"}, tests: []string{"program_test.go", "subnet_test.go", "binder_test.go", "clear_test.go", "drift_test.go", "linklocal_test.go"},
		slow:      "Renewed|Expire",
		functions: []string{"arm", "SetDeadline", "Close", "Bind", "Unbind", "unbind", "Bound", "present"},
	},
}

// list is where the survivors stand that are accepted.
const list = "internal/test/mutate/accepted.txt"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	f := flag.NewFlagSet("mutate", flag.ContinueOnError)
	f.SetOutput(stderr)
	only := f.String("only", "", "change only this package, for example election/lease")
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
		if *only != "" && *only != t.dir {
			continue
		}
		began := time.Now()
		mutants, verdicts, err := t.judge(ctx, accepted)
		if err != nil {
			fmt.Fprintf(stderr, "mutate: %s: %v\n", t.dir, err)
			return 1
		}
		count := map[verdict]int{}
		for i, v := range verdicts {
			if count[v]++; v == survives {
				fmt.Fprintf(stdout, "%s # (line %d)\n", mutants[i].name, mutants[i].line)
			}
		}
		fmt.Fprintf(stdout, "%s: %d mutants in %v: %d fail a test, %d hang for %v, %d are accepted, %d survive\n", t.dir, len(mutants),
			time.Since(began).Round(time.Second), count[fails], count[hangs], confirmLimit, count[untried], count[survives])
		survive += count[survives]
	}
	if survive > 0 {
		fmt.Fprintf(stderr, "mutate: no test notices these changes: write one, or add the line to %s with the reason in place of the number\n", list)
		return 1
	}
	return 0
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
