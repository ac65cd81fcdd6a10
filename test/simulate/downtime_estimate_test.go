package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
)

// These tests check the estimate of when a failed holder has stopped: the hosts that stayed up know their last contact.

// All hosts exchange their restore marks at the turn of a second, so an answer with the holder's last mark can arrive
// after its call with the next one. That is no sign of a restore.
func TestDowntimeBeginsAtTheLastContactAfterReorderedMarks(t *testing.T) {
	for name, profile := range map[string]Profile{"three hosts": {Nodes: 3}, "pair": {Nodes: 2, Pair: pair.Available}} {
		t.Run(name, func(t *testing.T) {
			wired(t, profile, func(r *rig) {
				r.vm1.disk.setLatency(10 * time.Millisecond)
				for _, standby := range r.hosts[1:] {
					r.network.change(r.vm1.address, standby.address, func(l *link) { l.jitter = 100 * time.Millisecond })
				}
				for range 30 {
					r.growLog(1)
				}
				r.loseHolderAndWantLastContact(r.vm1)
			})
		})
	}
}

// The previous holder has heard no leader for long, since it was the leader. The first heartbeats are still recent.
func TestDowntimeBeginsAtTheLastContactJustAfterASwitchover(t *testing.T) {
	wired(t, Profile{Nodes: 2, Pair: pair.Available}, func(r *rig) {
		time.Sleep(10 * r.detect)
		r.moveTo(r.vm2)
		r.awaitService(r.vm2)
		time.Sleep(r.detect / 4)
		r.loseHolderAndWantLastContact(r.vm2)
	})
}

// loseHolderAndWantLastContact cuts the holder's power, and checks the downtime that its successor records.
func (r *rig) loseHolderAndWantLastContact(holder *host) {
	r.t.Helper()
	holder.retire()
	lost := time.Now()
	r.within(time.Minute, "another host serves", func() bool { return !r.nobodyServes() })
	time.Sleep(5 * r.detect)
	all := r.serving(true).host.status(r.t).Downtime
	if len(all) == 0 || all[0].Measured != "at most" || lost.Sub(all[0].Time).Abs() > r.detect {
		r.t.Errorf("%s failed at %s; the status has %+v", holder.name, lost, all)
	}
}
