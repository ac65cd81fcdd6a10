package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// switches goes into each package. mutant_ says whether the environment has turned a mutant on. The changed code asks only
// where the answer makes a difference, so a run without a mutant can list those that it would have reached.
const switches = `package %s

import (
	"fmt"
	"os"
	"reflect"
	"strconv"
	"sync/atomic"
)

var (
	chosen_, _ = strconv.Atoi(os.Getenv("MUTANT"))
	list_      = os.Getenv("MUTANTS_REACHED")
	reached_   [%d + 1]atomic.Bool
)

func mutant_(n int) bool {
	if list_ != "" && !reached_[n].Swap(true) {
		if f, err := os.OpenFile(list_, os.O_WRONLY|os.O_APPEND, 0); err == nil {
			fmt.Fprintln(f, n)
			f.Close()
		}
	}
	return n == chosen_
}

func zero_[T any](n int, value T) (zero T) {
	if (list_ != "" || n == chosen_) && !reflect.ValueOf(&value).Elem().IsZero() && mutant_(n) {
		return zero
	}
	return value
}

func keep_[T any](n int, old, value T) T {
	if list_ == "" && n != chosen_ {
		return value
	}
	if a, b := reflect.ValueOf(&old).Elem(), reflect.ValueOf(&value).Elem(); !(a.Comparable() && a.Equal(b)) && mutant_(n) {
		return old
	}
	return value
}
`

// mutate returns the mutants, and the files of the package that differ with them, by name.
func (t target) mutate() (mutants []mutant, files map[string][]byte, err error) {
	files = make(map[string][]byte)
	for _, name := range t.files {
		source, err := os.ReadFile(filepath.Join(t.dir, name))
		if err != nil {
			return nil, nil, err
		}
		if files[name], mutants, err = t.rewrite(filepath.Join(t.dir, name), source, mutants); err != nil {
			return nil, nil, err
		}
	}
	for _, name := range t.files {
		sub := filepath.Dir(name)
		files[filepath.Join(sub, "mutant_switches.go")] = fmt.Appendf(nil, switches, filepath.Base(filepath.Join(t.dir, sub)), len(mutants))
	}
	return mutants, files, nil
}

// build makes the test binary with these files in dir.
func (t target) build(ctx context.Context, dir string, files map[string][]byte) error {
	replace := make(map[string]string)
	for name, text := range files {
		original, err := filepath.Abs(filepath.Join(t.dir, name))
		if err != nil {
			return err
		}
		replace[original] = filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))
		if err := os.WriteFile(replace[original], text, 0o600); err != nil {
			return err
		}
	}
	overlay, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600); err != nil {
		return err
	}
	out, err := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-tags", "integration",
		"-overlay", filepath.Join(dir, "overlay.json"), "-o", filepath.Join(dir, "tests"), "./"+t.testDir()).CombinedOutput()
	if err != nil {
		return fmt.Errorf("build the changed package: %w\n%s", err, out)
	}
	return nil
}
