package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"
)

// switches goes into the package: it says which mutant the environment has turned on.
const switches = `package %s

import "os"

var chosen_ = os.Getenv("MUTANT")

func mutant_(n int) bool {
	if chosen_ == "" {
		return false
	}
	digits := ""
	for ; n > 0; n /= 10 {
		digits = string(rune('0'+n%%10)) + digits
	}
	return digits == chosen_
}
`

// How many values each property is tried with.
const (
	brief    = 100
	thorough = 3000
)

// The time limits for one run of tests. A run that exceeds the first may only have been slow, so a timeout counts as a
// detection only if the run exceeds the second too.
const (
	firstLimit   = 10 * time.Second
	confirmLimit = 2 * time.Minute
)

// verdict is what the tests make of a mutant.
type verdict int

const (
	untried verdict = iota // it is accepted
	survives
	fails
	hangs
)

// runner runs the tests that match a pattern, with so many values for each property. Its error is errTimeout if they exceed the
// limit.
type runner func(pattern string, checks int, limit time.Duration) error

var errTimeout = errors.New("timeout")

// judge runs the tests of a package for each mutant that is not accepted. It returns all mutants and their verdicts.
func (t target) judge(ctx context.Context, accepted map[string]string) (mutants []mutant, verdicts []verdict, err error) {
	dir, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(dir)
	if mutants, err = t.build(ctx, dir); err != nil {
		return nil, nil, err
	}
	patterns, err := patterns(t.dir, t.tests)
	if err != nil {
		return nil, nil, err
	}
	for _, pattern := range patterns {
		if err := t.runner(ctx, dir, 0)(pattern, brief, confirmLimit); err != nil {
			return nil, nil, fmt.Errorf("the tests fail without any change: %w", err)
		}
	}
	verdicts = make([]verdict, len(mutants))
	next := make(chan int)
	var workers sync.WaitGroup
	for range runtime.NumCPU() {
		workers.Go(func() {
			for i := range next {
				verdicts[i] = try(t.runner(ctx, dir, i+1), patterns)
			}
		})
	}
	for i, m := range mutants {
		if accepted[m.name] == "" {
			next <- i
		}
	}
	close(next)
	workers.Wait()
	return mutants, verdicts, context.Cause(ctx)
}

// try runs tests until one fails. Tests that time out are repeated last, with the longer limit: often another test fails sooner.
func try(run runner, patterns []string) verdict {
	for _, checks := range []int{brief, thorough} {
		var late []string
		for _, pattern := range patterns {
			if err := run(pattern, checks, firstLimit); errors.Is(err, errTimeout) {
				late = append(late, pattern)
			} else if err != nil {
				return fails
			}
		}
		for _, pattern := range late {
			if err := run(pattern, checks, confirmLimit); errors.Is(err, errTimeout) {
				return hangs
			} else if err != nil {
				return fails
			}
		}
	}
	return survives
}

// build makes the test binary with all mutants.
func (t target) build(ctx context.Context, dir string) (mutants []mutant, err error) {
	replace := make(map[string]string)
	put := func(name string, text []byte) error {
		original, err := filepath.Abs(filepath.Join(t.dir, name))
		replace[original] = filepath.Join(dir, name)
		if err != nil {
			return err
		}
		return os.WriteFile(replace[original], text, 0o600)
	}
	for _, name := range t.files {
		source, err := os.ReadFile(filepath.Join(t.dir, name))
		if err != nil {
			return nil, err
		}
		var changed []byte
		if changed, mutants, err = rewrite(t.dir+"/"+name, source, t.functions, mutants); err != nil {
			return nil, err
		}
		if err := put(name, changed); err != nil {
			return nil, err
		}
	}
	if err := put("mutant_switches.go", fmt.Appendf(nil, switches, filepath.Base(t.dir))); err != nil {
		return nil, err
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600); err != nil {
		return nil, err
	}
	out, err := exec.CommandContext(ctx, "go", "test", "-c", "-tags", "integration", "-overlay", filepath.Join(dir, "overlay.json"), "-o", filepath.Join(dir, "tests"), "./"+t.dir).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("build the changed package: %w\n%s", err, out)
	}
	return mutants, nil
}

// runner returns the runner for one mutant, or for none if n is 0. Properties are tried with the same values each time.
func (t target) runner(ctx context.Context, dir string, n int) runner {
	return func(pattern string, checks int, limit time.Duration) error {
		cmd := exec.CommandContext(ctx, filepath.Join(dir, "tests"), "-test.run", pattern, "-test.skip", t.slow, "-test.failfast", "-test.timeout", limit.String())
		if !t.plain {
			cmd.Args = append(cmd.Args, "-rapid.seed", "1", "-rapid.checks", strconv.Itoa(checks), "-rapid.nofailfile", "-rapid.shrinktime", "1ms")
		}
		cmd.Dir = t.dir
		// Tests that panic or time out do not remove their files.
		cmd.Env = append(os.Environ(), "TMPDIR="+dir, "MUTANT="+strings.TrimPrefix(strconv.Itoa(n), "0"))
		out, err := cmd.CombinedOutput()
		if err == nil {
			return nil
		}
		if bytes.Contains(out, []byte("panic: test timed out")) && !bytes.Contains(out, []byte("--- FAIL")) {
			err = errTimeout
		}
		return fmt.Errorf("%w\n%s", err, out)
	}
}
