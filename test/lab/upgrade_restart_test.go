//go:build integration && upgrade

package lab

import (
	"testing"

	"github.com/vipd/vipd/election/pair"
)

// This follows docs/upgrade.md, there and back.
func TestRollingUpgradeByRestartLosesNoPacket(t *testing.T) {
	t.Parallel()
	previous, current := buildPrevious(t), buildCurrent(t)
	for _, l := range []layout{
		{name: "three hosts"},
		{name: "fencing", fences: true},
		{name: "pair", pair: pair.Confirm},
		{name: "pair with fencing", pair: pair.Fence, fences: true},
	} {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			s := newUpgradeSite(t, l, previous)
			holder, _ := s.ready()
			s.undisturbed("the hosts are upgraded", holder, func() {
				for _, h := range s.holderLast(holder) {
					current.put(t, h)
					s.types(t, h, 0, "restart")
					s.wantVersion(h, current)
					s.ready()
				}
			})
			s.transfer()
			s.fenced()
			crashed := s.crashHolder()

			holder, _ = s.ready()
			for _, h := range s.holderLast(holder) {
				s.must(s.daemons[h].Stop())
				s.types(t, h, 0, "release")
				s.startAs(h, previous)
				s.ready()
				s.wantVersion(h, previous)
			}
			s.transfer()
			s.fenced(crashed)
			s.noOverlap()
		})
	}
}
