//go:build integration

package program

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// TestWhatCannotBeStartedIsSeenBeforehand compares each answer with what becomes of the attempt.
func TestWhatCannotBeStartedIsSeenBeforehand(t *testing.T) {
	noexec := t.TempDir()
	if err := unix.Mount("tmpfs", noexec, "tmpfs", unix.MS_NOEXEC, "size=64k"); err != nil {
		t.Fatalf("needs root, to mount a file system: %v", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(noexec, 0) })
	for name, test := range map[string]struct {
		dir, text  string
		mode       os.FileMode
		want, hint string // empty: the program can be started
	}{
		"sh":                {"", "#!/bin/sh\nexit 0\n", 0o755, "", ""},
		"by env":            {"", "#!/usr/bin/env sh\nexit 0\n", 0o755, "", ""},
		"no first line":     {"", "exit 0\n", 0o755, "", ""},
		"no interpreter":    {"", "#!/bin/bsh -e\n", 0o755, "/bin/bsh, does not exist", "install it"},
		"none by env":       {"", "#!/usr/bin/env bsh\n", 0o755, "bsh, does not exist", "install it"},
		"lines of Windows":  {"", "#!/bin/sh\r\nexit 0\r\n", 0o755, "end as on Windows", `sed -i 's/\r$//' `},
		"byte order mark":   {"", "\ufeff#!/bin/bash\nexit 0\n", 0o755, "byte order mark", "sed -i"},
		"UTF-16":            {"", "\xff\xfe#\x00!\x00", 0o755, "UTF-16", "UTF-8"},
		"full-width":        {"", "#！/bin/bash\nexit 0\n", 0o755, "U+FF01", "ASCII"},
		"not executable":    {"", "#!/bin/sh\n", 0o644, "is not executable", "chmod +x "},
		"mounted as noexec": {noexec, "#!/bin/sh\n", 0o755, "mounted noexec", "somewhere else"},
	} {
		t.Run(name, func(t *testing.T) {
			if test.dir == "" {
				test.dir = t.TempDir()
			}
			script := filepath.Join(test.dir, "notify.sh")
			if err := os.WriteFile(script, []byte(test.text), test.mode); err != nil {
				t.Fatal(err)
			}
			seen, got := Runnable(script), run(t, script)
			if (seen == nil) != (test.want == "") || (got == nil) != (test.want == "") {
				t.Fatalf("seen beforehand: %v; then: %v", seen, got)
			}
			for _, err := range []error{seen, got} {
				if err != nil && (!strings.Contains(err.Error(), test.want) || !strings.Contains(hint.Of(err), test.hint)) {
					t.Errorf("%v; want %q and the hint %q", err, test.want, test.hint)
				}
			}
		})
	}
}

func run(t *testing.T, script string) error {
	argv := []string{script}
	p, err := Start(Command{Argv: argv}, nil)
	if err == nil {
		err = p.Wait(t.Context(), time.Second)
	}
	if err != nil {
		return Explain(argv, err)
	}
	return nil
}

func TestTheCommandsInHintsRepairAScriptWithAnOddName(t *testing.T) {
	script := filepath.Join(t.TempDir(), "my $(script) 'a'")
	if err := os.WriteFile(script, []byte("\ufeff#!/bin/sh\r\nexit 0\r\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the mode, then the encoding
		command := hint.Of(Runnable(script))
		if out, err := exec.Command("/bin/sh", "-c", command).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", command, err, out)
		}
	}
	if err := run(t, script); err != nil {
		t.Error(err)
	}
}
