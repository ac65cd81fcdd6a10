package simulate

import (
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/pair"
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
			profile: Profile{Nodes: 2, Pair: pair.Available}, lag: usualLag,
			cause: onAll(marking(diag.PairBlocked, func(s *scene, _ *host) func() {
				s.recable(func(c *cabling) { c.gatewayDown = true })
				return s.repairCables
			})),
			holds: local(diag.PairBlocked),
		},
		diag.PairUnchecked: {
			profile: Profile{Nodes: 2, Pair: pair.Available}, lag: usualLag,
			cause: onAll(marking(diag.PairUnchecked, func(s *scene, h *host) func() {
				return s.edit(h, func(c *config.Config) { c.VIP.NoDuplicateCheck = true })
			})),
			holds: local(diag.PairUnchecked),
		},
	}
}
