//go:build integration

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/tier"
)

func TestWhatACommandLeavesIsSeen(t *testing.T) {
	tier.CI(t)
	for _, test := range []struct {
		name, script, left string
		grace              time.Duration
	}{
		{"nothing", "touch $TMPDIR/file; rm $TMPDIR/file; (sleep 0.1 &)", "", time.Minute},
		{
			"nothing, and the dead are gone at once",
			"pid=$(sleep 0.1 >/dev/null & echo $!); for i in $(seq 6000); do kill -0 $pid 2>/dev/null || exit 0; sleep 0.01; done; exit 1",
			"", time.Minute,
		},
		{"a file", "touch $TMPDIR/file", "file /tmp/t", time.Minute},
		{"a mount", "mkdir $TMPDIR/at; mount -t tmpfs none $TMPDIR/at", "mount /tmp/t", time.Minute},
		{"a process in a session of its own", "setsid sleep 1000 >/dev/null 2>&1 &", "sleep 1000", time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			output, err := os.Create(filepath.Join(t.TempDir(), "output"))
			if err != nil {
				t.Fatal(err)
			}
			defer output.Close()
			code := run([]string{"/bin/sh", "-c", test.script}, test.grace, output)
			text, err := os.ReadFile(output.Name())
			if seen := code == 1 && strings.Contains(string(text), test.left); err != nil || seen != (test.left != "") {
				t.Errorf("exit code %d, %v, want %q in:\n%s", code, err, test.left, text)
			}
		})
	}
}
