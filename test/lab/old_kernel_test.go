//go:build integration

package lab

import (
	"testing"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

func TestWitnessVotesOnAKernelThatCannotHold(t *testing.T) {
	tier.Verify(t)
	t.Parallel()
	s := &session{Lab: newTestLab(t, Config{}), daemons: map[*Host]*Daemon{}}
	cfg := VipdConfig{Binary: vipdOf(t), Detect: detect}
	holders, witness := s.Hosts[:2], s.Hosts[2]
	imitated := make(chan error)
	witness.ns.work <- func() { imitated <- testkit.ImitateLinux419() } // that thread starts the host's programs
	if err := <-imitated; err != nil {
		t.Fatal(err)
	}
	for _, h := range holders {
		s.starts(t, h, func() (*Daemon, error) { return h.StartVipd(cfg) })
	}
	s.starts(t, witness, func() (*Daemon, error) { return witness.StartWitness(cfg) })
	s.types(t, witness, 0, "check")
	if err := s.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.everyPluginSays(t, 0, "VIPD OK")
	s.types(t, witness, 0, "restart")
	s.everyPluginSays(t, 0, "VIPD OK")

	old := awaitVIP(t, holders, s.Floating)
	if err := old.Crash(); err != nil {
		t.Fatal(err)
	}
	awaitVIP(t, s.Others(old), s.Floating)
}
