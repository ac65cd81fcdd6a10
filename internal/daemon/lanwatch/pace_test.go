package lanwatch

import (
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/vip"
)

// wire is a host that records what its groups send.
type wire struct {
	Queues
	lock  sync.Mutex
	times []time.Time
	first map[vip.Address]time.Time
	vips  int
}

type group struct {
	*Sender
	vips    []vip.Address
	lost    atomic.Bool
	removed atomic.Int32 // how many VIPs a reload has taken from the end
}

func (w *wire) record(some []vip.Address, announces bool) {
	w.lock.Lock()
	defer w.lock.Unlock()
	for _, a := range some {
		w.times = append(w.times, time.Now())
		if announces && w.first[a].IsZero() {
			w.first[a] = time.Now()
		}
	}
}

func (w *wire) start(t *testing.T, vips, rate int) *group {
	g := new(group)
	for range vips {
		w.vips++
		ip := netip.AddrFrom4([4]byte{10, 0, byte(w.vips >> 8), byte(w.vips)})
		g.vips = append(g.vips, vip.Address{Prefix: netip.PrefixFrom(ip, 32), Interface: "eth0"})
	}
	g.Sender = w.NewSender(SenderConfig{
		VIPs: func() vip.Config {
			return vip.Config{Addresses: g.vips[:vips-int(g.removed.Load())], Announce: true, AnnounceInterval: 3 * time.Second, AnnounceRate: rate}
		},
		Send:  func(some []vip.Address, replies bool) error { w.record(some, !replies); return nil },
		Holds: func() bool { return !g.lost.Load() }, Term: func() uint64 { return 1 }, Log: zap.NewNop(),
	})
	go g.Run(t.Context())
	synctest.Wait()
	return g
}

// counts returns the number of packets, the most in one second, and the number of announced VIPs.
func (w *wire) counts() (total, peak, announced int) {
	synctest.Wait()
	w.lock.Lock()
	defer w.lock.Unlock()
	for i, at := range w.times {
		end, _ := slices.BinarySearchFunc(w.times, at.Add(time.Second+1), time.Time.Compare)
		peak = max(peak, end-i)
	}
	return len(w.times), peak, len(w.first)
}

func newWire() *wire { return &wire{first: make(map[vip.Address]time.Time)} }

func TestTakeoverStaysWithinTheRate(t *testing.T) {
	for name, c := range map[string]struct{ groups, vips, rate, atOnce, peak int }{
		"one VIP":               {1, 1, 0, 1, 8},
		"eight VIPs":            {1, 8, 0, 8, 8},
		"eight groups":          {8, 1, 0, 8, 12},
		"a thousand VIPs":       {1, 1000, 0, 1000, 1000},
		"a rate":                {1, 40, 10, 2, 10},
		"a rate for all groups": {10, 4, 10, 2, 10},
		"the lowest rate":       {1, 2, 1, 1, 1},
		"a high rate":           {1, 1000, 1000, 49, 1000},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWire()
			var groups []*group
			for range c.groups {
				groups = append(groups, w.start(t, c.vips, c.rate))
			}
			var probed atomic.Int32
			for second := range 5 {
				for _, g := range groups {
					_ = g.Announce(g.vips)
					if second == 1 {
						go g.Probe(t.Context(), func(some []vip.Address) ([]vip.Owner, error) {
							probed.Add(int32(len(some)))
							w.record(some, false)
							return nil, nil
						})
					}
				}
				if _, _, announced := w.counts(); second == 0 && announced != c.atOnce {
					t.Errorf("%s: %d VIPs are announced at once, want %d", name, announced, c.atOnce)
				}
				time.Sleep(time.Second)
			}
			if _, _, announced := w.counts(); announced != w.vips {
				t.Errorf("%s: %d of %d VIPs are announced after 5 s", name, announced, w.vips)
			}
			time.Sleep(time.Minute)
			if _, peak, _ := w.counts(); peak > c.peak || int(probed.Load()) != w.vips {
				t.Errorf("%s: up to %d packets a second, want %d; %d probes", name, peak, c.peak, probed.Load())
			}
		})
	}
}

func TestFirstAnnouncementPrecedesOtherGroupsRepetitions(t *testing.T) {
	for _, rate := range []int{0, 10} {
		synctest.Test(t, func(t *testing.T) {
			w := newWire()
			busy, single := w.start(t, 12, rate), w.start(t, 1, rate)
			_ = busy.Announce(busy.vips)
			time.Sleep(2 * time.Second)
			_ = busy.Announce(busy.vips)
			time.Sleep(1234 * time.Millisecond)
			_ = single.Announce(single.vips)
			if _, _, announced := w.counts(); announced != 13 {
				t.Errorf("rate %d: the single VIP has to wait", rate)
			}
		})
	}
}

func TestWaitingAnnouncementsEndWithTheRightToSendThem(t *testing.T) {
	for name, end := range map[string]func(*group){
		"the lease is lost":    func(g *group) { g.lost.Store(true) },
		"the VIPs are removed": func(g *group) { g.removed.Store(20) },
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWire()
			g := w.start(t, 20, 5)
			_ = g.Announce(g.vips)
			before, _, _ := w.counts()
			end(g)
			time.Sleep(time.Minute)
			if after, _, _ := w.counts(); after != before {
				t.Errorf("%s, and %d more packets are sent", name, after-before)
			}
		})
	}
}

func TestQuietSenderAnnouncesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire()
		g := w.start(t, 1, 0)
		for i, want := range []int{2, 2, 4} {
			g.SetQuiet(i < 2)
			_ = g.Announce(g.vips)
			time.Sleep(time.Second)
			if total, _, _ := w.counts(); total != want {
				t.Errorf("%d packets after call %d, want %d", total, i+1, want)
			}
		}
	})
}
