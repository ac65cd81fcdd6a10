package simulate

import (
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
)

func pairTruths() map[diag.Code]truth {
	return map[diag.Code]truth{
		diag.PairWaits: {
			profile: Profile{Nodes: 2, Pair: pair.Confirm}, onHolder: true, cause: powerOff,
			holds: func(s *scene, v, _ *host) verdict {
				return judged(s.pairing != nil && !s.linked(v, v.peer()) && !gateOpen(v), false)
			},
		},
		diag.PairBlocked: {
			profile: Profile{Nodes: 2, Pair: pair.Fence, Fenced: true, Agent: true}, lag: 2 * usualLag,
			cause: onAll(marking(diag.PairBlocked, func(s *scene, _ *host) func() {
				s.recable(func(c *cabling) { c.gatewayDown = true })
				return s.repairCables
			})),
			holds: local(diag.PairBlocked),
		},
		diag.PairUnchecked: {
			profile: Profile{Nodes: 2, Pair: pair.Available}, lag: 80 * time.Second,
			cause: onAll(marking(diag.PairUnchecked, func(s *scene, _ *host) func() {
				s.recable(func(c *cabling) { c.intercepts = true })
				return s.repairCables
			})),
			holds: local(diag.PairUnchecked),
		},
	}
}
