package daemon

import (
	"time"

	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/keepalived/cutover"
)

// peerWire secures the peer port. Outside a cluster, it also tells keepalived's master whether `vipd cutover` has
// replaced keepalived here.
func peerWire(cfg *config.Config) trust.Wire {
	describe := func() cutover.Answer {
		origin, _ := cutover.OriginFileOf(cfg.File).Read() // without it, any VRRP counts as keepalived's
		return cutover.Answer{
			Name: cfg.Node.Name, Detect: cfg.Detect, Witness: cfg.Node.Witness,
			Unfinished: cutover.TrialOf(cfg.Socket).IsOn() || (cutover.SpeaksVRRP() && !origin.OtherVRRP),
		}
	}
	return cutover.Wire{Wire: trust.TLS{Now: time.Now}, Dial: peerport.DialFrom(cfg.Node.Address.Addr()), Describe: describe}
}
