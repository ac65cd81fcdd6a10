package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// suite is the tests of a target in its binary.
type suite struct {
	target
	dir    string // has the binary
	memory string // for testkit.MemoryDir; may be empty
	tests  []*test

	mu sync.Mutex // guards the tallies of the tests
}

// test is a test function.
type test struct {
	name    string
	cpu     time.Duration // without a mutant
	reaches map[int]bool  // the mutants that would have changed its course, by number
	tallies map[string]tally
}

// tally is how a test has done against the mutants of one file or function.
type tally struct{ runs, noticed int }

// errSpins is the error of a test that has used many times its CPU time. Unlike a timeout, that does not depend on the load.
var errSpins = errors.New("CPU limit")

// newSuite finds the tests of the target.
func newSuite(t target, dir string) (*suite, error) {
	s := &suite{target: t, dir: dir}
	slow := regexp.MustCompile(cmp.Or(t.slow, "^$"))
	for _, file := range t.tests {
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(t.testDir(), file), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, d := range parsed.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil && strings.HasPrefix(f.Name.Name, "Test") && f.Name.Name != "TestMain" && !slow.MatchString(f.Name.Name) {
				s.tests = append(s.tests, &test{name: f.Name.Name, reaches: make(map[int]bool), tallies: make(map[string]tally)})
			}
		}
	}
	return s, nil
}

// survey runs a test without a mutant, and notes what it costs and reaches.
func (s *suite) survey(ctx context.Context, t *test) error {
	list := filepath.Join(s.dir, t.name+".reached")
	if err := os.WriteFile(list, nil, 0o600); err != nil {
		return err
	}
	cpu, err := s.run(ctx, t, "MUTANTS_REACHED="+list, brief, confirmLimit)
	if err != nil {
		return fmt.Errorf("%s fails without any change: %w", t.name, err)
	}
	t.cpu = cpu
	numbers, err := os.ReadFile(list)
	for number := range strings.FieldsSeq(string(numbers)) {
		n, _ := strconv.Atoi(number) // the switches wrote it
		t.reaches[n] = true
	}
	return err
}

// affinity returns how much each test is about the code around a mutant, from 0 to 1. A mutant nearby counts the more, the
// fewer tests reach it.
func (s *suite) affinity(number int) map[*test]float64 {
	const nearby = 12
	all := make(map[*test]float64)
	for n := number - nearby; n <= number+nearby; n++ {
		reaching := slices.DeleteFunc(slices.Clone(s.tests), func(t *test) bool { return !t.reaches[n] })
		for _, t := range reaching {
			all[t] = min(1, all[t]+1/float64(len(reaching)))
		}
	}
	return all
}

// order returns the tests, first those that are cheap, are about the code near a mutant and have noticed others there.
func (s *suite) order(r *result) []*test {
	s.mu.Lock()
	defer s.mu.Unlock()
	affinity := s.affinity(r.number)
	price := func(t *test) float64 {
		chance := 0.02 + affinity[t]/2
		for _, place := range places(r.mutant) {
			chance = (float64(t.tallies[place].noticed) + 2*chance) / float64(t.tallies[place].runs+2)
		}
		return t.cpu.Seconds() / chance
	}
	return slices.SortedStableFunc(slices.Values(s.tests), func(a, b *test) int { return cmp.Compare(price(a), price(b)) })
}

// note records whether a test has noticed a mutant.
func (s *suite) note(t *test, m mutant, noticed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, place := range places(m) {
		n := t.tallies[place]
		if n.runs++; noticed {
			n.noticed++
		}
		t.tallies[place] = n
	}
}

// places returns the keys of the tallies for m, the wider first.
func places(m mutant) []string { return []string{m.file, m.file + " " + m.function} }

// run runs a test with a variable for the switches, and returns its CPU time. Properties are tried with the same values
// each time.
func (s *suite) run(ctx context.Context, t *test, variable string, checks int, limit time.Duration) (time.Duration, error) {
	cmd := exec.CommandContext(ctx, filepath.Join(s.dir, "tests"), "-test.run", "^"+t.name+"$", "-test.failfast", "-test.timeout", limit.String())
	if !s.plain {
		cmd.Args = append(cmd.Args, "-rapid.seed", "1", "-rapid.checks", strconv.Itoa(checks), "-rapid.nofailfile", "-rapid.shrinktime", "1ms")
	}
	var out bytes.Buffer
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.testDir(), &out, &out
	// Tests that panic or time out do not remove their files. A second thread would mostly look for work.
	cmd.Env = append(os.Environ(), "TMPDIR="+s.dir, "VIPD_TEST_MEMORY="+s.memory, "GOMAXPROCS=1", "GOGC=400", variable)
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	if t.cpu > 0 && checks == brief {
		seconds := uint64(1 + 10*t.cpu/time.Second)
		_ = unix.Prlimit(cmd.Process.Pid, unix.RLIMIT_CPU, &unix.Rlimit{Cur: seconds, Max: seconds}, nil) // it may have ended
	}
	err := cmd.Wait()
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	switch {
	case err == nil:
		return cpu, nil
	case bytes.Contains(out.Bytes(), []byte("--- FAIL")):
	case bytes.Contains(out.Bytes(), []byte("panic: test timed out")):
		err = errTimeout
	case cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL:
		err = errSpins
	}
	return cpu, fmt.Errorf("%w\n%s", err, &out)
}
