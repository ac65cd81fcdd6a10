package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/internal/pair"
)

func TestPairHolderIgnoresWhatHappensToTheStandby(t *testing.T) {
	for _, f := range failures {
		t.Run(f.name, func(t *testing.T) {
			inEachMode(t, invHolderUndisturbed, func(n *nemesis, h *host) { n.interruptStandby(h, f) })
		})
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
