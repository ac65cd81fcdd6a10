package main

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/control"
)

// outcome is the result of a command.
type outcome struct {
	Code           int
	Stdout, Stderr string
}

func vipd(t *testing.T, args ...string) outcome {
	t.Helper()
	var stdout, stderr strings.Builder
	code := run(t.Context(), args, strings.NewReader(""), &stdout, &stderr)
	return outcome{code, stdout.String(), waitLine.ReplaceAllString(stderr.String(), "")}
}

// waitLine matches what a command prints if the machine is slow.
var waitLine = regexp.MustCompile(`(?m)^waiting for .*\n`)

// TestTransferToNobodyIsRefused is about a script with an empty variable: the script must not move
// the address anywhere.
func TestTransferToNobodyIsRefused(t *testing.T) {
	w := newWorld(t)
	got := vipd(t, "transfer", "", "--config", w.config("vm1"))
	if got.Code != control.CodeUsage || !strings.Contains(got.Stderr, "takes the name of one member, or nothing") {
		t.Errorf("got %+v", got)
	}
}

func TestVersionSaysWhatThisProgramIs(t *testing.T) {
	want := outcome{Stdout: fmt.Sprintf("vipd %s (%s)\n", programVersion(), runtime.Version())}
	for _, how := range []string{"version", "--version", "-v"} {
		if d := cmp.Diff(want, vipd(t, how)); d != "" {
			t.Errorf("vipd %s (-want +got):\n%s", how, d)
		}
	}
}
