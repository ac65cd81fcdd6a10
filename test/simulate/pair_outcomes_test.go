package simulate

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

func TestPairHolderIgnoresWhatHappensToTheStandby(t *testing.T) {
	for _, f := range failures {
		t.Run(f.name, func(t *testing.T) {
			inEachMode(t, invHolderUndisturbed, func(n *nemesis, h *host) { n.interruptStandby(h, f) })
		})
	}
}

func TestPairStandbyIsNoEntranceWhileItsPacketsAreLost(t *testing.T) {
	for _, mode := range pair.Modes() {
		p := pairOf(mode)
		p.Relay = true
		t.Run(string(mode), func(t *testing.T) { staged(t, p, invRelayBothWays, (*nemesis).loseStandbysPackets) })
	}
}

func TestPairHolderIgnoresItsRouter(t *testing.T) {
	inEachMode(t, invHolderUndisturbed, func(n *nemesis, h *host) { n.rebootRouter(h, true) })
}

func TestPairKeepsTheHostThatServedWhateverTheClocksSay(t *testing.T) {
	for _, mode := range pair.Modes() {
		for _, lead := range []time.Duration{-time.Hour, time.Hour} {
			t.Run(string(mode)+"/"+lead.String(), func(t *testing.T) {
				p := pairOf(mode)
				p.ClockLead = lead
				staged(t, p, invServerWins, (*nemesis).returnAfterOwnTakeover)
				staged(t, p, invServerWins, (*nemesis).returnFromDeadPort)
			})
		}
	}
}

func TestPairEndsTwoHoldersBehindABlockedPort(t *testing.T) {
	staged(t, pairOf(pair.Available), invRivalsBecomeOne, (*nemesis).splitBehindBlockedPort)
}

func TestPairStopsTheServiceOfAGroupThatFails(t *testing.T) {
	inEachMode(t, invGroupEndStops, func(n *nemesis, _ *host) {
		n.group.serving(true).host.failGroup()
		time.Sleep(n.detect)
	})
}

func TestPairHasNoDeadEnd(t *testing.T) {
	t.Run("hung disk", func(t *testing.T) { inEachMode(t, invNoDeadEnd, (*nemesis).hangHoldersDisk) })
	t.Run("hung disk beside a group of the peer", func(t *testing.T) {
		inEachMode(t, invNoDeadEnd, func(n *nemesis, _ *host) {
			n.moveTo(n.hosts[1]) // the named group prefers the first
			n.hangHoldersDisk(n.hosts[1])
		})
	})
	t.Run("closed firewall", func(t *testing.T) { inEachMode(t, invNoDeadEnd, (*nemesis).closeStandbysFirewall) })
	t.Run("lost winner", func(t *testing.T) { inEachMode(t, invNoDeadEnd, (*nemesis).loseWinner) })
	t.Run("unhealthy holder", func(t *testing.T) {
		staged(t, pairOf(pair.Available), invNoDeadEnd, (*nemesis).sickenBehindBlockedPort)
	})
}

// While its mode changes, a pair has no casting vote for a moment, like one that has yet to be formed.
func TestPairKeepsAChosenModeAgainstTheOneInTheFile(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Available)), invHolderOutlivesStandby, func(n *nemesis, holder *host) {
		holder.rewrites(func(c *config.Config) { c.Witness.URL = pair.Available.URL() })
		if _, err := holder.session().operators.Reload(context.Background(), control.Reload{}); err != nil {
			t.Error(err)
		}
		n.pairing.want(pair.Confirm)
		d := holder.peer().session()
		_, err := n.ensureMode(d)
		time.Sleep(time.Minute)
		if mode := d.pairMode(); err != nil || mode != pair.Confirm {
			t.Errorf("the mode is %q: %v", mode, err)
		}
		s, err := holder.session().operators.Status(context.Background())
		isIgnored := func(d diag.Diagnostic) bool {
			return d.Code == diag.CodeWitnessIgnored && strings.Contains(d.Hint, "`vipd pair available`")
		}
		if err != nil || !slices.ContainsFunc(s.Diagnostics, isIgnored) {
			t.Errorf("about the file, the status says %+v, %v", s.Diagnostics, err)
		}
		n.loseStandby(holder, failures[0])
	})
}

func TestPairHolderThatStopsDoesNotWaitForItsHungDisk(t *testing.T) {
	wired(t, Profile{Nodes: 2, Pair: pair.Available, Detect: 8 * time.Second}, func(r *rig) {
		time.Sleep(time.Minute)
		r.vm1.disk.set(diskFaults{hang: make(chan struct{})})
		defer r.vm1.disk.set(diskFaults{})
		r.stopDaemon(r.vm1.session())
		r.within(3*r.detect, "the standby serves", r.standbyServes)
	})
}
