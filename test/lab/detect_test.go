//go:build integration

package lab

import (
	"strings"
	"testing"
	"time"
)

// The relay's greetings and the lifetime of the address follow detect too.
func TestDetectChangesWhileTheHolderServes(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := &session{Lab: newTestLab(t, Config{}), daemons: map[*Host]*Daemon{}}
	s.prober = startProber(t, s.Lab)
	for _, h := range s.Hosts {
		s.install(t, h, VipdConfig{Binary: vipdOf(t), Detect: detect, Interface: "lo", More: "relay: true"})
	}
	if err := s.FormCluster(ctx); err != nil {
		t.Fatal(err)
	}
	allVote(t, s.Lab)
	holder, err := s.prober.Whole(ctx, detect, s.Agreed)
	if err != nil {
		t.Fatal(err)
	}
	standby, next := s.Others(holder)[0], (detect + time.Second).String()
	vipd := func(h *Host, args ...string) string {
		t.Helper()
		r, err := h.Vipd(ctx, args...)
		if err != nil || r.Code != 0 {
			t.Fatalf("vipd %s: %v %s%s", args, err, r.Stdout, r.Stderr)
		}
		return r.Stdout
	}
	vipd(standby, "detect", next)
	if err := WaitFor(long, func() (bool, error) { return vipd(holder, "detect") == next+"\n", nil }); err != nil {
		t.Fatal(err)
	}
	s.enteredByAll(t, holder)
	for _, command := range []string{"status", "reload"} {
		if got := vipd(holder, command); !strings.Contains(got, "the cluster uses detect "+next) {
			t.Errorf("%s does not say that the file is out of date:\n%s", command, got)
		}
	}
	vipd(holder, "check")
}
