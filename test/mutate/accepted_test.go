package main

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// Files and functions that were renamed would be changed no more, and nobody would notice.
func TestWhatIsChangedAndAcceptedIsThere(t *testing.T) {
	accepted, err := readAccepted(filepath.Base(list))
	if err != nil {
		t.Fatal(err)
	}
	for _, target := range targets {
		var mutants []mutant
		var sources []byte
		for _, name := range target.files {
			name = path.Join(target.dir, name)
			source, err := os.ReadFile(filepath.Join("../..", name))
			if err != nil {
				t.Fatal(err)
			}
			sources = append(sources, source...)
			if _, mutants, err = target.rewrite(name, source, mutants); err != nil {
				t.Fatal(err)
			}
		}
		for _, m := range mutants {
			delete(accepted, m.name)
		}
		for _, function := range slices.Concat(target.functions, target.except) {
			if !regexp.MustCompile(`(?m)^func (\([^)]*\) )?` + function + `\(`).Match(sources) {
				t.Errorf("%s: no function %s in %q", target.dir, function, target.files)
			}
		}
		for _, name := range target.tests {
			if _, err := os.Stat(filepath.Join("../..", target.testDir(), name)); err != nil {
				t.Error(err)
			}
		}
	}
	for name := range accepted {
		t.Errorf("%s: %q fits no change", list, name)
	}
}
