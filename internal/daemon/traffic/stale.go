package traffic

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// This file finds the neighbours that have ignored the announcements of a move. Their packets still reach the old holder,
// whose gate drops them, and nothing else would show that they are not served.
//
// A standby looks only while its gate drops packets. It names a neighbour that sends to it twice, seconds after the move,
// while the holder hears nothing from that neighbour. A monitor that tries the VIP at every host is therefore not named.

const (
	// settleTime is how long after a move the neighbours may take to follow it.
	settleTime = 3 * time.Second
	// listenTime is how long a host waits for a neighbour's packet.
	listenTime = 2 * time.Second
	// staleMemory is how long a verdict about a neighbour lasts. It is tested again after half of that.
	staleMemory = time.Minute
)

// hearsCall asks the holder whether it gets packets for a VIP from a neighbour. Its path and bodies are the wire format.
var hearsCall = rpc.Endpoint[Neighbour, bool]{Path: "/hears", Scope: rpc.PerGroup} //nolint:gochecknoglobals // never changed

// Neighbour is a machine on the network of a VIP.
type Neighbour struct {
	VIP netip.Addr `json:"vip"` // the first of its family there
	MAC string     `json:"mac"`
}

// StaleNeighbours watches for them in one group. All exported fields are required.
type StaleNeighbours struct {
	VIPs        func() vip.Config
	Status      func() cluster.Status
	Dropped     func() uint64 // see [vip.Gate.Dropped]
	Links       lan.Network
	AwaitSender func(context.Context, lan.Senders) (net.HardwareAddr, error)
	// AskHolder is [AskHolder] with the group's peers.
	AskHolder func(ctx context.Context, holder string, n Neighbour) (hears bool, err error)

	mu       sync.Mutex
	verdicts map[Neighbour]verdict // under the present holder
}

// verdict is the result of one test of a neighbour.
type verdict struct {
	at      time.Time
	warning *diag.Diagnostic // nil unless it is stale
}

// AskHolder returns the call of [StaleNeighbours.Hears] on another member.
func AskHolder(peers func() *rpc.Peers) func(context.Context, string, Neighbour) (bool, error) {
	return func(ctx context.Context, holder string, n Neighbour) (bool, error) {
		return hearsCall.CallMember(ctx, peers(), holder, n)
	}
}

// Feature returns the feature of the group.
func (w *StaleNeighbours) Feature() feature.Feature {
	return feature.Feature{
		Name: "stale neighbours", Run: w.run, Diagnose: w.diagnose,
		Route: func(r *rpc.Router) { hearsCall.Handle(r, w.Hears) },
	}
}

func (w *StaleNeighbours) run(ctx context.Context) error {
	var term uint64
	var moved time.Time
	dropped := w.Dropped()
	for wait.Sleep(ctx, wait.Coalesced(time.Second)) {
		before := dropped
		dropped = w.Dropped()
		cfg := w.VIPs()
		if dropped == before || !cfg.Announce || cfg.Relay != nil {
			continue
		}
		s := w.Status()
		if s.Term != term || !hasOtherHolder(s) {
			term = s.Term
			moved = time.Now()
			w.forget(moved)
		}
		if time.Since(moved) < settleTime {
			continue
		}
		w.forget(time.Now().Add(-staleMemory))
		var looking sync.WaitGroup
		for _, senders := range networksOf(cfg) {
			looking.Go(func() { w.look(ctx, s, senders) })
		}
		looking.Wait()
	}
	return nil
}

func hasOtherHolder(s cluster.Status) bool {
	return s.Leader.ID != "" && s.Leader.ID != s.ID && s.Leader.Able
}

// networksOf groups the VIPs by interface and family.
func networksOf(cfg vip.Config) (all []lan.Senders) {
	for _, a := range cfg.Addresses {
		ip := a.Prefix.Addr()
		i := slices.IndexFunc(all, func(s lan.Senders) bool { return s.Link == a.Interface && s.VIPs[0].Is6() == ip.Is6() })
		if i < 0 {
			all = append(all, lan.Senders{Link: a.Interface, VIPs: []netip.Addr{ip}})
		} else {
			all[i].VIPs = append(all[i].VIPs, ip)
		}
	}
	return all
}

// look tests one sender that has no recent verdict. The members do not count, since they probe each other.
func (w *StaleNeighbours) look(ctx context.Context, s cluster.Status, senders lan.Senders) {
	senders.Except = w.recentlyTested(senders.VIPs[0])
	for _, m := range s.Members {
		senders.Except = append(senders.Except, m.Reach.MACs...)
	}
	senders.Only, _ = w.listen(ctx, senders) // nobody after an error, as on lo
	if senders.Only == nil {
		return
	}
	n := Neighbour{senders.VIPs[0], senders.Only.String()}
	heard, err := w.AskHolder(ctx, s.Leader.ID, n)
	if heard || err != nil { // an earlier release does not know the call
		w.record(n, nil)
		return
	}
	if again, _ := w.listen(ctx, senders); again != nil && w.Status().Term == s.Term {
		w.record(n, new(diag.NeighbourStale(w.describe(senders), senders.Link, s.Leader.Name)))
	}
}

func (w *StaleNeighbours) listen(ctx context.Context, senders lan.Senders) (net.HardwareAddr, error) {
	ctx, cancel := context.WithTimeout(ctx, listenTime)
	defer cancel()
	return w.AwaitSender(ctx, senders)
}

// Hears reports whether this host gets a packet from a neighbour within [listenTime].
func (w *StaleNeighbours) Hears(ctx context.Context, n Neighbour) (bool, error) {
	mac, err := net.ParseMAC(n.MAC)
	if err != nil {
		return false, err
	}
	for _, senders := range networksOf(w.VIPs()) {
		if slices.Contains(senders.VIPs, n.VIP) {
			senders.Only = mac
			from, err := w.listen(ctx, senders)
			return from != nil, err
		}
	}
	return false, cluster.Mistake(n.VIP.String()+" is no VIP of the holder", "configure the same VIPs on all hosts")
}

// describe names the one sender, by its IP address too if the kernel knows that.
func (w *StaleNeighbours) describe(s lan.Senders) string {
	for _, n := range w.Links.Neighbours(s.Link, s.VIPs[0].Is6()) {
		if slices.Equal(n.MAC, s.Only) {
			return n.Addr.String() + " (" + s.Only.String() + ")"
		}
	}
	return s.Only.String()
}

func (w *StaleNeighbours) record(n Neighbour, warning *diag.Diagnostic) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.verdicts == nil {
		w.verdicts = make(map[Neighbour]verdict)
	}
	w.verdicts[n] = verdict{time.Now(), warning}
}

// forget drops the verdicts from before a time.
func (w *StaleNeighbours) forget(before time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.verdicts, func(_ Neighbour, v verdict) bool { return v.at.Before(before) })
}

func (w *StaleNeighbours) recentlyTested(ip netip.Addr) (macs []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for n, v := range w.verdicts {
		if n.VIP == ip && time.Since(v.at) < staleMemory/2 {
			macs = append(macs, n.MAC)
		}
	}
	return macs
}

func (w *StaleNeighbours) diagnose(s cluster.Status) (found []diag.Diagnostic) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, v := range w.verdicts {
		if v.warning != nil && time.Since(v.at) < staleMemory && hasOtherHolder(s) {
			found = append(found, *v.warning)
		}
	}
	slices.SortFunc(found, func(a, b diag.Diagnostic) int { return strings.Compare(a.Subject, b.Subject) })
	return found
}
