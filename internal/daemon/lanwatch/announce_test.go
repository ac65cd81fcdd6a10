package lanwatch

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

const detect = 500 * time.Millisecond

var testVIP = vip.Address{Prefix: netip.MustParsePrefix("192.0.2.100/32"), Interface: "eth0"}

// holder is a host that has held since began, with one other member.
type holder struct {
	links, claims chan struct{}
	began         time.Time
	leases        wait.Broadcast

	mu        sync.Mutex
	cfg       vip.Config
	lost      bool
	silent    bool // the other member, since began
	announced []time.Time
}

func startHolder(t *testing.T, interval time.Duration, silent bool) *holder {
	h := &holder{
		links: make(chan struct{}), claims: make(chan struct{}), began: time.Now(), silent: silent,
		cfg: vip.Config{Addresses: []vip.Address{testVIP}, Announce: true, AnnounceInterval: interval},
	}
	a := Announcer{Wire: h, Sender: h, Status: h.status, Changed: h.leases.Next, Log: zap.NewNop()}
	go func() { _ = a.Run(t.Context()) }()
	return h
}

func (h *holder) set(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func (h *holder) Config() (cfg vip.Config) {
	h.set(func() { cfg = h.cfg })
	return cfg
}

func (h *holder) Announce(some []vip.Address) error { return h.Refresh(some) }

func (h *holder) Refresh(some []vip.Address) error {
	h.set(func() { h.announced = append(h.announced, slices.Repeat([]time.Time{time.Now()}, len(some))...) })
	return nil
}

func await(ctx context.Context, c <-chan struct{}) error {
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (h *holder) AwaitLinkChange(ctx context.Context) error { return await(ctx, h.links) }

func (h *holder) AwaitClaim(ctx context.Context) (vip.Owner, error) {
	return vip.Owner{}, await(ctx, h.claims)
}

func (h *holder) status() (s cluster.Status) {
	h.set(func() {
		other := cluster.MemberStatus{Name: "vm2", Contact: detect / 5}
		if h.silent {
			other.Contact = time.Since(h.began)
		}
		s = cluster.Status{Leading: true, Detect: detect, Holding: &cluster.Holding{Held: !h.lost, For: time.Since(h.began)}, Members: []cluster.MemberStatus{other}}
	})
	return s
}

// during returns when the holder announces in the next d.
func (h *holder) during(d time.Duration) (offsets []time.Duration) {
	from := time.Now()
	time.Sleep(d)
	h.set(func() {
		for _, at := range h.announced {
			offsets = append(offsets, at.Sub(from))
		}
		h.announced = nil
	})
	return offsets
}

func TestTheHolderRefreshesAsConfigured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHolder(t, 10*time.Second, false)
		for _, step := range []struct {
			name   string
			change func()
			want   int
		}{
			{"by default", func() {}, 6},
			{"after a reload", func() { h.cfg.AnnounceInterval = 30 * time.Second }, 2},
			{"with 0s", func() { h.cfg.AnnounceInterval = 0 }, 0},
			{"with announce: false", func() { h.cfg.AnnounceInterval, h.cfg.Announce = time.Second, false }, 0},
			{"as a standby", func() { h.cfg.Announce, h.lost = true, true }, 0},
		} {
			h.set(step.change)
			if got := h.during(61500 * time.Millisecond); len(got) != step.want {
				t.Errorf("%s: announced at %v, want %d times", step.name, got, step.want)
			}
		}
	})
}

func TestEachEventIsFollowedByAnnouncementsThatOutlastALease(t *testing.T) {
	for name, event := range map[string]func(*holder){
		"a link changes":  func(h *holder) { h.links <- struct{}{} },
		"a claim":         func(h *holder) { h.claims <- struct{}{} },
		"a member's back": func(h *holder) { h.set(func() { h.silent = false }) },
	} {
		for _, after := range []time.Duration{detect, time.Minute} {
			synctest.Test(t, func(t *testing.T) {
				h := startHolder(t, 0, true)
				if got := h.during(after); len(got) > 0 {
					t.Errorf("%s: announced at %v before", name, got)
				}
				event(h)
				got := h.during(10 * time.Second)
				if len(got) == 0 || got[0] > detect/4 || !slices.ContainsFunc(got, func(d time.Duration) bool { return d >= detect && d < 2*detect }) {
					t.Errorf("%s after %s: announced at %v", name, after, got)
				}
				if got := h.during(time.Minute); len(got) > 0 {
					t.Errorf("%s: still announces at %v", name, got)
				}
			})
		}
	}
}

func TestALastingConflictDoesNotFloodTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHolder(t, 0, false)
		close(h.claims)
		if got := h.during(time.Minute - time.Second); len(got) != 6*6 {
			t.Errorf("%d announcements, want six bursts", len(got))
		}
	})
}

func TestRefreshIsSpreadOverItsInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHolder(t, 10*time.Second, false)
		h.set(func() { h.cfg.Addresses = slices.Repeat(h.cfg.Addresses, 30) })
		h.during(10500 * time.Millisecond)
		for range 20 {
			if got := h.during(time.Second); len(got) != 3 {
				t.Fatalf("%d of 30 VIPs were refreshed in one second of ten", len(got))
			}
		}
	})
}

func TestRefreshGoesOnAfterTheVIPsHaveChangedWhileUnbound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHolder(t, 10*time.Second, false)
		h.set(func() { h.cfg.Addresses = slices.Repeat([]vip.Address{testVIP}, 10) })
		h.during(15 * time.Second) // half of them have had their turn
		h.set(func() { h.lost = true })
		h.during(2 * time.Second)
		h.set(func() { h.lost, h.cfg.Addresses = false, []vip.Address{testVIP} })
		h.leases.Send()
		if got := h.during(25 * time.Second); len(got) < 2 {
			t.Errorf("announced at %v", got)
		}
	})
}

// refreshTimes records when each VIP was last announced, and the longest gap.
type refreshTimes struct {
	last    map[vip.Address]time.Time
	longest time.Duration
}

func (r *refreshTimes) Announce(some []vip.Address) error { return r.Refresh(some) }

func (r *refreshTimes) Refresh(some []vip.Address) error {
	for _, a := range some {
		if last, ok := r.last[a]; ok {
			r.longest = max(r.longest, time.Since(last))
		}
		r.last[a] = time.Now()
	}
	return nil
}

// The announcer looks at its schedule at whole seconds, but a burst ends at any time.
func TestScheduleKeepsTheIntervalOfEachVIPAfterABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := vip.Config{AnnounceInterval: 5 * time.Second}
		for i := range 7 {
			cfg.Addresses = append(cfg.Addresses, vip.Address{Prefix: netip.PrefixFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}), 32)})
			for phase := time.Duration(0); phase < time.Second; phase += 130 * time.Millisecond {
				seen := &refreshTimes{last: make(map[vip.Address]time.Time)}
				plan := schedule{addresses: cfg.Addresses, pending: []time.Time{time.Now()}}
				for delay, end := time.Second-phase, time.Now().Add(time.Minute); time.Now().Before(end); delay = time.Second {
					if err := plan.send(seen, cfg, delay); err != nil {
						t.Fatal(err)
					}
					time.Sleep(delay)
				}
				if seen.longest > cfg.AnnounceInterval+100*time.Millisecond || seen.longest < cfg.AnnounceInterval {
					t.Errorf("%d VIPs, burst at %s: the longest gap is %s", i+1, phase, seen.longest)
				}
			}
		}
	})
}
