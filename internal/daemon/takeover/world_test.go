package takeover

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/fencer"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/fence/watchdog/watchdogtest"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

const (
	detect       = 500 * time.Millisecond
	limit        = detect * 95 / 100 // of the silence before a takeover in the mode available
	fenceTimeout = 20 * time.Second
)

var (
	theVIP   = netip.MustParseAddr("10.0.0.9")
	gateway  = netip.MustParseAddr("10.0.0.1")
	peerMAC  = net.HardwareAddr{2, 0, 0, 0, 0, 1}
	guest    = netip.MustParseAddr("10.0.0.50")
	guestMAC = net.HardwareAddr{2, 0, 0, 0, 0, 3}
	peerIP   = netip.MustParseAddr("10.0.0.4")
	newMAC   = net.HardwareAddr{2, 0, 0, 0, 0, 4}
	outerVIP = netip.MustParseAddr("10.1.0.9")
	otherMAC = net.HardwareAddr{2, 0, 0, 0, 0, 2}
)

// world is a standby with one group and a gateway. Its peer has served, and falls silent when the test begins.
type world struct {
	*Watcher
	began   time.Time
	group   *Watched
	device  fencer.Device
	changed wait.Broadcast

	election time.Duration // how long a takeover needs to start the lease

	mu     sync.Mutex
	status pair.Status
	own    pair.Seat
	cfg    *config.Config

	heard      bool // the peer is not silent
	answered   bool // it has the VIP
	foreign    bool // another machine has
	suppressed bool // the switch answers broadcasts in the peer's name
	forged     bool // and all other requests too
	probeFails bool
	noGateway  bool
	noCarrier  bool
	noCable    bool // the bridge's uplink has no carrier
	bridged    bool // the interface is a bridge with a guest
	crossover  bool // the hosts talk on another interface
	off        bool
	fenceFails bool
	slow       bool // this host needs longer between two rounds of probes than for a round
	mayBeDirty bool // a write of this host's dirty record may still be in flight

	strayReplies int        // so many requests to nobody meet with a reply of the peer to something else
	squatter     bool       // an unknown machine answers for the VIP
	macMoved     bool       // and for the peer's own address
	proxy        bool       // the gateway answers for all addresses
	noPing       bool       // the peer answers no echo request
	noTCP        bool       // and no SYN
	ignores      bool       // this host answers no client
	asksFor      uint16     // the port to which such a client connects
	ports        []uint16   // that are known to be the service's
	noNeighbours bool       // the kernel knows no machine
	offRefused   bool       // the fence device answers, and switches nothing off
	legDead      bool       // nobody answers on eth2
	peerNoLeg    bool       // the peer does not
	offer        *lan.Offer // that the peer sends
	intends      bool       // it sends intents
	lastOffer    lan.Offer  // that this host has sent on eth0

	fenced      time.Duration // when, like the next three; 0 if not
	tookOver    time.Duration
	released    time.Duration
	announced   time.Duration
	resumed     time.Duration
	suspensions int
	pinged      []uint16 // the port of each ping
	quiet       bool
	sight       pair.Sight
	cutOff      error
	unplugged   string
	attached    time.Time
	sent        []time.Time
	intents     []time.Duration // when this host has sent them
}

func (w *world) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) after(d time.Duration, f func()) { time.AfterFunc(d, func() { w.change(f) }) }

func (w *world) Status() pair.Status {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.status
	own := w.own
	own.PeerLeads = w.heard && !own.Holds
	s.Groups = []pair.Seat{own}
	if w.heard {
		s.Contact = time.Now().UnixNano()
	}
	if own.Lacks {
		s.Lacks = []string{""}
	}
	if !w.heard {
		s.Silent = time.Since(w.began)
	}
	return s
}

func (w *world) Silence() (time.Duration, bool) { return w.Status().Silent, true }

func (w *world) TakeOver(int64, string, ...string) error {
	w.change(func() { w.tookOver = time.Since(w.began) })
	time.Sleep(w.election)
	w.change(w.hold)
	return nil
}

func (w *world) Suspend() {
	w.change(func() {
		w.released = time.Since(w.began)
		w.suspensions++
		w.own = pair.Seat{Keeps: true, Lacks: true, Gains: true, Healthy: true}
		w.status.Active = false
		w.status.Suspended = true
	})
}

func (w *world) Resume() {
	w.change(func() {
		w.resumed = time.Since(w.began)
		w.hold()
		w.status.Active = true
		w.status.Suspended = false
	})
}

func (w *world) Release(string, string) {
	w.change(func() {
		w.released = time.Since(w.began)
		w.own = pair.Seat{Lacks: true}
	})
}

func (w *world) Tell(s pair.Sight) { w.change(func() { w.sight = s }) }

func (w *world) setCutOff(err error, attached time.Time) {
	w.change(func() {
		w.cutOff = err
		w.attached = attached
	})
}

func (w *world) setUnplugged(reason string, attached time.Time) {
	w.change(func() {
		w.unplugged = reason
		w.attached = attached
	})
}

func (w *world) hold()        { w.own = pair.Seat{Holds: true, Keeps: true, Healthy: true} }
func (w *world) beUnhealthy() { w.own.Healthy = false }

func (w *world) is(flag *bool) (set bool) {
	w.change(func() { set = *flag })
	return set
}

func (w *world) Link(name string) lan.Link {
	if name == "uplink" {
		return lan.Link{Up: true, Carrier: !w.is(&w.noCable), Ethernet: true}
	}
	return lan.Link{Up: true, Carrier: !w.is(&w.noCarrier), Ethernet: true}
}

func (w *world) Paths(netip.Addr) (uplink, toPeer string) {
	if w.is(&w.slow) { // each step reads the routes once
		time.Sleep(lan.Timeout * 3 / 2)
	}
	if w.is(&w.crossover) {
		return "eth0", "eth1"
	}
	return "eth0", "eth0"
}

func (w *world) Neighbours(string, bool) []lan.Neighbour {
	if w.is(&w.noNeighbours) {
		return nil
	}
	all := []lan.Neighbour{{Addr: gateway, Gateway: true}}
	if w.is(&w.bridged) {
		all = append(all, lan.Neighbour{Addr: guest, MAC: guestMAC})
	}
	return all
}

// PortOf has a veth as the bridge's uplink, which looks like the port of a guest.
func (w *world) PortOf(_ string, mac net.HardwareAddr) lan.Port {
	switch {
	case !w.is(&w.bridged), slices.Equal(mac, peerMAC) && !w.is(&w.heard):
		return lan.Port{}
	case slices.Equal(mac, guestMAC):
		return lan.Port{Name: "tap0", Virtual: true}
	}
	return lan.Port{Name: "uplink", Virtual: true}
}

func (w *world) AwaitOffer(ctx context.Context, link string, _ []netip.Addr) (lan.Offer, net.HardwareAddr, error) {
	for wait.Sleep(ctx, probeInterval(detect)) {
		var offer *lan.Offer
		w.change(func() { offer = w.offer })
		if offer != nil && link == "eth0" {
			return *offer, peerMAC, nil
		}
	}
	return lan.Offer{}, nil, ctx.Err()
}

func (w *world) SendIntent(lan.Intent) error {
	w.change(func() { w.intents = append(w.intents, time.Since(w.began)) })
	return nil
}

func (w *world) HearIntents(ctx context.Context, _ string, _ bool, heard func(net.HardwareAddr)) error {
	for wait.Sleep(ctx, lan.Timeout) {
		heard(otherMAC)
		if w.is(&w.intends) {
			heard(peerMAC)
		}
	}
	return ctx.Err()
}

// ping has a peer whose firewall leaves only port 80 open besides echo requests.
func (w *world) ping(p lan.Ping) bool {
	w.change(func() { w.pinged = append(w.pinged, p.Port) })
	if (p.Port == lan.Echo && !w.is(&w.noPing)) || (p.Port == 80 && !w.is(&w.noTCP)) {
		return true
	}
	time.Sleep(lan.Timeout)
	return false
}

// Ping is not for this package, which must ask [Watched].Answers.
func (*world) Ping(lan.Ping) bool { panic("a ping past its owner") }

func answers(o *lanwatch.Outside) func(lan.Ping) bool {
	return func(p lan.Ping) bool { return o.Answers("peer", p) }
}

func (*world) Knock(lan.Knock) lan.Reply { panic("a knock past its owner") }

func (*world) AddressBeside(string, netip.Addr) netip.Addr { return netip.Addr{} }

func (*world) WatchClients(context.Context, lan.Visit) lan.Reception { return lan.NoClient }

func (*world) Listeners() []netstate.Listener {
	return []netstate.Listener{{At: netip.MustParseAddrPort("0.0.0.0:22")}, {At: netip.MustParseAddrPort("0.0.0.0:80")}}
}

func (w *world) IgnoresClients(ctx context.Context, c lan.Clients) bool {
	var port uint16
	w.change(func() { port = w.asksFor })
	return w.is(&w.ignores) && c.IsService(netip.AddrPortFrom(theVIP, port)) && wait.Sleep(ctx, c.Timeout)
}

func (w *world) Ask(q lan.Question) (net.HardwareAddr, error) {
	if q.VIP && w.is(&w.probeFails) {
		return nil, errors.New("too many open files")
	}
	if mac := w.replyTo(q); mac != nil && q.Counts(mac) {
		return mac, nil
	}
	time.Sleep(lan.Timeout)
	return nil, nil
}

func (w *world) replyTo(q lan.Question) net.HardwareAddr {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sent = append(w.sent, time.Now())
	if q.VIP && q.Link == "eth0" {
		w.lastOffer = *cmp.Or(q.Offer, new(lan.Offer))
	}
	switch {
	case q.Link == "eth2" && (w.legDead || (q.VIP && w.peerNoLeg)):
		return nil
	case w.proxy:
		return otherMAC
	case w.strayReplies > 0 && slices.Equal(q.To, lan.Nobody()):
		w.strayReplies--
		return peerMAC
	case w.squatter && q.VIP && !slices.Equal(q.To, lan.Nobody()), w.macMoved && q.Target == peerIP:
		return newMAC
	case slices.Equal(q.To, newMAC):
		return nil
	case q.Target == guest:
		return guestMAC
	case !q.VIP && (q.Target != gateway || !w.noGateway), q.VIP && w.foreign:
		return otherMAC
	case !q.VIP:
		return nil
	case w.forged, w.suppressed && q.To == nil, w.answered && !slices.Equal(q.To, lan.Nobody()):
		return peerMAC
	}
	return nil
}

func (w *world) file() (cfg *config.Config) {
	w.change(func() { cfg = w.cfg })
	return cfg
}

func (w *world) fence(context.Context, dirty.Order) error {
	w.change(func() { w.fenced = time.Since(w.began) })
	if w.is(&w.fenceFails) || w.is(&w.offRefused) {
		return errors.New("no route to the BMC")
	}
	return nil
}

func newWorld(mode pair.Mode) *world {
	w := &world{
		status: pair.Status{
			Mode: mode, Peer: pair.Member{Name: "vm1", Address: "10.0.0.4:7600"}, PeerMACs: []string{peerMAC.String()},
			Active: true, PeerIsWhole: true, RankIsKnown: true,
		},
		own: pair.Seat{Lacks: true, Gains: true, Healthy: true},
		cfg: new(config.Config),
	}
	w.asksFor = 80
	w.status.Theirs.ServicePorts = map[netip.Addr]uint16{theVIP: 80}
	w.cfg.VIP = vip.Config{Announce: true, Addresses: []vip.Address{{Prefix: netip.PrefixFrom(theVIP, 24), Interface: "eth0"}}}
	if mode == pair.Fence {
		w.cfg.Hooks.Agent = &fence.Device{Timeout: fenceTimeout}
	}
	w.group = &Watched{
		Active:       w.file,
		Led:          func() bool { return true },
		Served:       func(context.Context) bool { return true },
		Answers:      answers(&lanwatch.Outside{Ping: w.ping}),
		ServicePorts: func() []uint16 { return slices.Clone(w.ports) },
		Announce:     func() { w.change(func() { w.announced = time.Since(w.began) }) },
		SetQuiet:     func(quiet bool) { w.change(func() { w.quiet = quiet }) },
		SetCutOff:    w.setCutOff,
		SetUnplugged: w.setUnplugged,
		IsStopped:    func() bool { return false },
		MayStart:     func() bool { return true },
	}
	w.Watcher = New(Config{
		Votes:   w,
		Changed: w.changed.Next,
		Detect:  func() time.Duration { return detect },
		File:    w.file,
		Groups:  func() []*Watched { return []*Watched{w.group} },
		Network: w,
		Fencer:  w.newFencer(),
		Pace:    func(context.Context, string, bool) bool { return true },
		Log:     zap.NewNop(),
	})
	return w
}

func (w *world) runFor(t *testing.T, d time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	var fencing sync.WaitGroup
	defer fencing.Wait()
	fencing.Go(func() { _ = w.Fencer.Feature().Run(ctx) })
	_ = w.Feature().Run(ctx)
}

// run lets a world run for two minutes after prepare, and then calls check.
func run(t *testing.T, mode pair.Mode, prepare, check func(*world)) {
	t.Helper()
	runWith(t, mode, func(*world) {}, prepare, check)
}

// runWith is run with a world that differs from the start.
func runWith(t *testing.T, mode pair.Mode, setUp, prepare, check func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(mode)
		setUp(w)
		w.heard = true
		w.answered = true
		w.runFor(t, 5*time.Second)

		w.began = time.Now()
		w.heard = false
		w.answered = false
		w.cfg = new(*w.cfg)
		prepare(w)
		w.runFor(t, 2*time.Minute)
		check(w)
	})
}

// emptyLog is a cluster's log in which nothing stands.
type emptyLog struct {
	dirty.Log
	fence.Board
}

func (emptyLog) Self() dirty.Writer                     { return dirty.Writer{ID: "vm2"} }
func (emptyLog) Records() []dirty.Record                { return nil }
func (emptyLog) Changed() <-chan struct{}               { return nil }
func (emptyLog) Posted() fence.Requests                 { return nil }
func (emptyLog) Kept() ([]fence.Request, time.Duration) { return nil, 0 }

func (emptyLog) Post(context.Context, string, []fence.Request) (fence.Requests, error) {
	return nil, errTest
}

func (emptyLog) Keep([]fence.Request) <-chan struct{} {
	done := make(chan struct{})
	close(done)
	return done
}

// records are those of a standby whose process has written its clean record, unless the world says otherwise.
type records struct {
	*dirty.Keeper
	world *world
}

func (r records) IsClean() bool { return !r.world.is(&r.world.mayBeDirty) }

func (w *world) newFencer() *fencer.Fencer {
	w.device = fencer.Device{Key: "bmc", Off: w.fence, IsOff: func(context.Context) (bool, error) {
		if w.is(&w.fenceFails) {
			return false, errors.New("no route to the BMC")
		}
		return w.is(&w.off), nil
	}}
	return fencer.New(fencer.Config{
		Self:    emptyLog{}.Self,
		Pair:    w.Status,
		Detect:  func() time.Duration { return detect },
		File:    w.file,
		Records: records{dirty.NewKeeper(emptyLog{}, "", new(watchdogtest.Kernel).Start(), zap.NewNop()), w},
		Board:   emptyLog{},
		Agent:   func(dirty.Identity) (fencer.Device, bool) { return w.device, true },
		Log:     zap.NewNop(),
	})
}
