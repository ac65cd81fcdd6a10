//go:build integration

package lab

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestRestoredOnlyVoterDoesNotAnswerAndCatchesUp restores vm1 from before the joins, and cuts it off from its
// peers, but not from the VIP's segment.
func TestRestoredOnlyVoterDoesNotAnswerAndCatchesUp(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 3})
	vm1, prober, cfg := l.Hosts[0], startProber(t, l), VipdConfig{Binary: vipdOf(t), Detect: detect}
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	start := func(h *Host) *Daemon {
		d, err := h.StartVipd(cfg)
		must(err)
		return d
	}
	says := func(want string, args ...string) {
		t.Helper()
		var r Result
		if WaitFor(long, func() (_ bool, err error) {
			r, err = vm1.Vipd(t.Context(), args...)
			return strings.Contains(r.Stdout, want), err
		}) != nil {
			t.Fatalf("vipd %s lacks %q:\n%s%s", args, want, r.Stdout, r.Stderr)
		}
	}
	data, backup := filepath.Join(vm1.Dir, "vipd"), filepath.Join(vm1.Dir, "backup")
	first := start(vm1)
	says("vipd join", "init")
	must(copyDataDir(t, backup, data))
	for _, h := range l.Hosts[1:] {
		start(h)
		must(h.Join(t.Context(), vm1))
	}
	says("all is well", "status")
	must(WaitFor(long, func() (bool, error) { // until vm2 has stored the marks of both peers
		db, err := os.ReadFile(filepath.Join(l.Hosts[1].Dir, "vipd", "raft.db"))
		return regexp.MustCompile(`"peers":\{"\w+":\{[^}]+\},"`).Match(db), err
	}))
	must(first.Stop(), os.RemoveAll(data), os.Rename(backup, data), vm1.CutPeers(Both))
	must(WaitFor(long, func() (bool, error) { h := prober.Answering(); return h != nil && h != vm1, nil }))

	start(vm1)
	says("vip_served_elsewhere", "status", "-o", "json")
	must(vm1.Heal())
	says("vm3", "status")
	says("all is well", "status")
	if overlap := prober.Timeline(0).Overlap(); overlap != 0 {
		t.Errorf("two hosts answered for %v", overlap)
	}
}

// copyDataDir replaces a directory with a copy of another, keeping the modes.
func copyDataDir(t *testing.T, to, from string) error {
	return errors.Join(os.RemoveAll(to), exec.CommandContext(t.Context(), "cp", "-a", from, to).Run())
}
