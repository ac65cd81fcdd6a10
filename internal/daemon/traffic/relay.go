package traffic

import (
	"context"
	"hash/crc32"
	"net/netip"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/hostreport"
)

// With a relay, a standby tunnels the packets that a load balancer sends it for a VIP to the holder. The kernel moves the
// packets, and this file tells it where to.

const keepalivesPerDetect = 4 // keepalives per detect interval

// Tunnel is the kernel's part of the relay, see [vip.Relay]. Each new gate has a new one.
type Tunnel interface {
	SetMembers(members []netip.Addr, key uint32) error
	Greet(term uint64) error
	Holder() (member netip.Addr, known bool)
	Broken() error
}

// RelayKeeper maintains the relay of one group. All fields are required.
type RelayKeeper struct {
	Node     *election.Node
	Host     *election.Node // the default group's, which has the cluster's CA
	GroupID  string         // empty for the default group
	Settings func() *config.Config
	Tunnel   func() Tunnel // returns nil if the relay is disabled or unavailable
	MayServe func() bool   // false while a lease does not open the gate
	Log      *zap.Logger
}

// Run keeps the kernel's member list up to date. While this host holds, it also
// sends keepalives to the other members, whose kernels then forward packets to
// it.
func (k RelayKeeper) Run(ctx context.Context) error {
	var (
		told    Tunnel // the tunnel that was last given the member list and the key
		members []netip.Addr
		key     uint32
		failure string
	)
	for k.Settings().VIP.Relay != nil && ctx.Err() == nil {
		changed := k.Node.NextChange()
		hostChanged := k.Host.NextChange()
		if r := k.Tunnel(); r != nil {
			var err error
			if now, number := k.peers(); number != 0 && (r != told || number != key || !slices.Equal(now, members)) {
				if err = r.SetMembers(now, number); err == nil {
					told = r
					members = now
					key = number
				}
			}
			if lease := k.Node.Lease(); err == nil && lease.Held && k.MayServe() {
				err = r.Greet(lease.Term)
			}
			text := hint.Text(err)
			if err != nil && text != failure {
				k.Log.Warn("not all members can relay packets to this host", zap.String("error", text))
			}
			failure = text
		}
		select {
		case <-changed:
		case <-hostChanged:
		case <-time.After(k.Node.Detect() / keepalivesPerDetect):
		case <-ctx.Done():
		}
	}
	<-ctx.Done()
	return nil
}

// Greet tells the members at once that this host holds in term, if it does. Run repeats that, and reports failures.
func (k RelayKeeper) Greet(term uint64) {
	r := k.Tunnel()
	lease := k.Node.Lease()
	if r != nil && lease.Held && lease.Term == term && k.MayServe() {
		_ = r.Greet(term)
	}
}

// peers returns the other members and the key of the group, which tells its packets from those of other groups in
// the same tunnel. The default group has the key of the cluster. 0 is no key.
func (k RelayKeeper) peers() ([]netip.Addr, uint32) {
	members, _ := k.Node.Tunnel()
	_, key := k.Host.Tunnel()
	if key == 0 {
		return nil, 0
	}
	return members, key ^ crc32.ChecksumIEEE([]byte(k.GroupID))
}

// Target returns the holder to which this host forwards packets; false if it
// does not.
func (k RelayKeeper) Target() (netip.Addr, bool) {
	if r := k.Tunnel(); r != nil && !k.Node.Lease().Held {
		return r.Holder()
	}
	return netip.Addr{}, false
}

// Diagnostics says why packets for the VIPs that arrive here do not reach the
// holder. It is empty if they do, or if there is no holder.
func (k RelayKeeper) Diagnostics(now cluster.Status) []diag.Diagnostic {
	holder, holds := now.Holder()
	_, relays := k.Target()
	r := k.Tunnel()
	switch {
	case k.Settings().VIP.Relay == nil, relays, !holds, k.Node.Lease().Held:
		return nil
	case r == nil:
		return []diag.Diagnostic{diag.RelayBroken("its gate is not armed", "")}
	}
	if err := r.Broken(); err != nil {
		return []diag.Diagnostic{diag.RelayBroken(err.Error(), hint.Of(err))}
	}
	return []diag.Diagnostic{diag.RelayBlocked(holder.Name, k.Settings().VIP.Relay.Port)}
}

// Feature returns the keeper's loop, and what it adds to the status, the metrics and the failover readiness.
func (k RelayKeeper) Feature() feature.Feature {
	return feature.Feature{
		Name: "relay", Run: k.Run, Diagnose: k.Diagnostics,
		Describe: func(_ cluster.Status, status *control.Status) {
			if holder, known := k.Target(); known {
				status.VIP.RelaysTo = holder.String()
			}
		},
		Measure: func(_ cluster.Status, s *control.Scrape) { s.Relay = k.Settings().VIP.Relay != nil },
		Obstacles: func() []hostreport.Problem {
			c := k.Settings()
			// A standby learns the holder from keepalives through the tunnel. If it knows none, the tunnel is probably
			// blocked, and would be in a failover too.
			if _, relays := k.Target(); c.VIP.Relay != nil && !relays && !k.Node.Lease().Held {
				return feature.Doubt(c.Node.Name, "gets no relay packets through")
			}
			return nil
		},
	}
}
