package main

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// Each of these is refused before the host is examined. `make verify STAGES=acceptance` runs the setups that get
// further.
func TestSetupFlagsThatCannotWorkAreRefused(t *testing.T) {
	elsewhere := " --config " + t.TempDir() + "/vipd.yaml"
	for line, want := range map[string]string{
		"init --service nginx":                     "needs a VIP",
		"init --witness-url s3://votes":            "needs a VIP",
		"join 10.11.12.4 --detect 2s":              "needs a VIP",
		"join 10.11.12.4 --witness --detect 2s":    "no unit reads that file",
		"init --vip=":                              "needs a VIP",
		"join 10.11.12.4 --load-balancer":          "needs a VIP",
		"init --vip 10.11.12.20 --socket /x":       "--socket cannot be combined",
		"init --vip 10.11.12.20":                   "no unit reads that file",
		"join 10.11.12.4:http --vip 10.11.12.20":   "the peer cannot be",
		"join 127.0.0.1 --vip 10.11.12.20":         "does not resolve to another host",
		"join 10.11.12.4 --vip 10.11.12.20 -ojson": "no unit reads that file",
	} {
		var stdout, stderr strings.Builder
		code := run(t.Context(), strings.Fields(line+elsewhere), strings.NewReader(""), &stdout, &stderr)
		if code != control.CodeUsage || stdout.Len() > 0 || !strings.Contains(stderr.String(), want) {
			t.Errorf("vipd %s: exit code %d, %q, %q; want %q", line, code, &stdout, &stderr, want)
		}
	}
}

func TestSetupIsRefusedWhileAnotherRuns(t *testing.T) {
	dir := t.TempDir()
	first, err := lockSetup(dir)
	if err != nil {
		t.Fatal(err)
	}
	_, err = lockSetup(dir)
	if d, _ := diag.Of(err); d.Code != diag.CodeSetupBusy {
		t.Errorf("beside another setup: %v", err)
	}
	_ = first.Close()
	next, err := lockSetup(dir)
	if err != nil {
		t.Fatalf("after the other setup: %v", err)
	}
	_ = next.Close()
}
