package systemd

import (
	"os"
	"path/filepath"
	"testing"
)

func TestExecutableIsMissingOnlyWhereNoSandboxCouldHideIt(t *testing.T) {
	dir := t.TempDir()
	plain := filepath.Join(dir, "plain")
	if err := os.WriteFile(plain, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"/bin/sh":                     "",
		"sh":                          "",
		"not-installed":               isAbsent,
		"/usr/bin/not-installed":      isAbsent,
		filepath.Join(dir, "removed"): isAbsent,
		plain:                         "is not executable",
		"/home/not-visible/server":    "",
		"/tmp/not-visible/server":     "",
	} {
		if _, problem := findExecutable(name); problem != want {
			t.Errorf("%s: %q, want %q", name, problem, want)
		}
	}
}
