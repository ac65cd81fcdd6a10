package takeover

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/vip"
)

const (
	detect       = 500 * time.Millisecond
	fenceTimeout = 20 * time.Second
)

// world is a standby whose peer falls silent at the start.
type world struct {
	*Host
	began time.Time

	mu          sync.Mutex
	status      pair.Status
	cfg         config.Config
	heard       bool // the peer is not silent after all
	answered    bool // somebody has the VIP
	probeFails  bool
	noGateway   bool
	off         bool
	fenceFails  bool
	fenced      time.Duration // when, like the next two; 0 if not
	tookOver    time.Duration
	suspended   time.Duration
	takeoverWhy string
}

func (w *world) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) Status() (s pair.Status) {
	w.change(func() {
		if s = w.status; !w.heard {
			s.Silent = time.Since(w.began)
		}
	})
	return s
}

func (w *world) Silence() (time.Duration, bool) { return w.Status().Silent, true }

func (w *world) TakeOver(_ int64, reason string) error {
	w.change(func() {
		w.tookOver, w.takeoverWhy = time.Since(w.began), reason
		w.status.Wants, w.status.LastResort, w.status.Lacks = false, nil, nil
	})
	return nil
}

func (w *world) Suspend() {
	w.change(func() { w.suspended, w.status.Active = time.Since(w.began), false })
}

func (w *world) beUnhealthy() { w.status.Wants, w.status.LastResort = false, []string{""} }

func (w *world) failsIf(flag *bool, text string) (err error) {
	w.change(func() {
		if *flag {
			err = errors.New(text)
		}
	})
	return err
}

func (w *world) group() *Group {
	return &Group{
		Active: func() *config.Config { return &w.cfg }, Holds: func() bool { return false }, Led: func() bool { return true },
		Stations: func() ([]vip.Station, error) { return []vip.Station{{Interface: "eth0"}}, nil },
		Owners: func([]vip.Address) (owners []vip.Owner, _ error) {
			if w.failsIf(&w.answered, "answered") != nil {
				owners = []vip.Owner{{}}
			}
			return owners, w.failsIf(&w.probeFails, "too many open files")
		},
		Fence: func(context.Context, pair.Host) error {
			w.change(func() { w.fenced = time.Since(w.began) })
			return w.failsIf(&w.fenceFails, "no route to the BMC")
		},
		IsOff: func(context.Context, pair.Host) (bool, error) { return w.failsIf(&w.off, "off") != nil, nil },
	}
}

// run lets a world run for a minute after prepare, and then calls check.
func run(t *testing.T, mode pair.Mode, prepare, check func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{began: time.Now(), status: pair.Status{Mode: mode, Peer: pair.Host{Name: "vm1"}, Active: true, Wants: true, First: true, Lacks: []string{""}}}
		w.cfg.VIP = vip.Config{Announce: true, Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("10.0.0.9/24"), Interface: "eth0"}}}
		if mode == pair.Fence {
			w.cfg.Hooks.Agent = &fence.Device{Timeout: fenceTimeout}
		}
		w.Host = &Host{
			Votes: w, Detect: func() time.Duration { return detect }, File: func() *config.Config { return &w.cfg },
			Groups: func() []*Group { return []*Group{w.group()} }, Log: zap.NewNop(),
			Gateway: func(context.Context) error { return w.failsIf(&w.noGateway, "the gateway is silent") },
		}
		prepare(w)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = w.Feature().Run(ctx) })
		time.Sleep(time.Minute)
		cancel()
		running.Wait()
		check(w)
	})
}

func TestHostTakesOverOnTheGroundOfItsMode(t *testing.T) {
	for name, c := range map[string]struct {
		mode             pair.Mode
		prepare          func(*world)
		fenced, tookOver time.Duration
	}{
		"a crash":                {pair.Available, func(*world) {}, 0, detect},
		"no duplicate check":     {pair.Available, func(w *world) { w.answered, w.cfg.VIP.NoDuplicateCheck = true, true }, 0, detect},
		"a restart":              {pair.Available, func(w *world) { w.status.Restarts = true }, 0, 0},
		"an ineligible standby":  {pair.Fence, func(w *world) { w.status.Wants, w.off = false, true }, 0, 0},
		"an unhealthy standby":   {pair.Available, (*world).beUnhealthy, 0, detect},
		"unhealthy, and release": {pair.Available, func(w *world) { w.beUnhealthy(); w.cfg.ReleaseUnwell = true }, 0, 0},
		"unhealthy, and one off": {pair.Fence, func(w *world) { w.beUnhealthy(); w.off = true }, 0, detect},
		"a peer that is heard":   {pair.Fence, func(w *world) { w.heard = true }, 0, 0},
		"a fence":                {pair.Fence, func(*world) {}, detect, detect},
		"a possible fence race":  {pair.Fence, func(w *world) { w.status.First = false }, 21200 * time.Millisecond, 21200 * time.Millisecond},
		"a race with a dead one": {pair.Fence, func(w *world) { w.status.First, w.off = false, true }, 0, detect},
		"a start beside one off": {pair.Fence, func(w *world) { w.status.Active, w.off = false, true }, 0, detect},
		"a VIP that is given up late": {pair.Available, func(w *world) {
			w.answered = true
			time.AfterFunc(1250*time.Millisecond, func() { w.change(func() { w.answered = false }) })
		}, 0, 2300 * time.Millisecond},
	} {
		run(t, c.mode, c.prepare, func(w *world) {
			if w.fenced != c.fenced || w.tookOver != c.tookOver {
				t.Errorf("%s: fenced after %s, and took over after %s", name, w.fenced, w.tookOver)
			}
			if all := w.diagnose(); len(all) > 0 && all[0].Code == diag.PairWaits {
				t.Errorf("%s: %v", name, all)
			}
		})
	}
}

// The probes of a host without a network prove nothing, and its peer needs a moment to be heard.
func TestHostTakesNothingOverWhenItsCableComesBack(t *testing.T) {
	for _, mode := range []pair.Mode{pair.Available, pair.Fence} {
		for back := 5 * time.Second; back < 7*time.Second; back += 70 * time.Millisecond {
			run(t, mode, func(w *world) {
				w.noGateway = true
				time.AfterFunc(back, func() { w.change(func() { w.noGateway = false }) })
				time.AfterFunc(back+detect, func() { w.change(func() { w.heard = true }) })
			}, func(w *world) {
				if w.tookOver != 0 || w.fenced != 0 {
					t.Errorf("in the mode %s, back after %s: fenced after %s, and took over after %s", mode, back, w.fenced, w.tookOver)
				}
			})
		}
	}
}

func TestHostSaysWhatItWaitsFor(t *testing.T) {
	for text, c := range map[string]struct {
		mode    pair.Mode
		prepare func(*world)
	}{
		"waits for your confirmation":      {pair.Confirm, func(w *world) { w.off = true }},
		"but the VIP is answered for":      {pair.Fence, func(w *world) { w.answered, w.off = true, true }},
		"while the gateway is silent":      {pair.Available, func(w *world) { w.noGateway = true }},
		"take over while the gateway":      {pair.Fence, func(w *world) { w.noGateway = true }},
		"has not met it since vipd starte": {pair.Fence, func(w *world) { w.status.Active = false }},
		"this host is not healthy":         {pair.Fence, (*world).beUnhealthy},
		"no route to the BMC":              {pair.Fence, func(w *world) { w.fenceFails = true }},
	} {
		run(t, c.mode, c.prepare, func(w *world) {
			all := w.diagnose()
			if w.tookOver != 0 || (w.fenced != 0) != w.fenceFails || len(all) == 0 || all[0].Code != diag.PairWaits || !strings.Contains(all[0].Text, text) {
				t.Errorf("%s: fenced after %s, took over after %s, and says %v", text, w.fenced, w.tookOver, all)
			}
		})
	}
}

func TestHostWarnsOfWhatWouldSpoilATakeover(t *testing.T) {
	for code, prepare := range map[diag.Code]func(*world){
		diag.PairBlocked:   func(w *world) { w.noGateway = true },
		diag.PairUnchecked: func(w *world) { w.cfg.VIP.Announce = false },
	} {
		run(t, pair.Available, func(w *world) { w.heard = true; prepare(w) }, func(w *world) {
			if all := w.diagnose(); len(all) != 1 || all[0].Code != code || w.suspended != 0 {
				t.Errorf("want %s, got %v; suspended after %s", code, all, w.suspended)
			}
		})
	}
}

func TestHostStopsHoldingWithoutPeerAndGatewayOnlyInTheModeAvailable(t *testing.T) {
	for _, mode := range pair.Modes() {
		for _, silent := range []bool{false, true} {
			run(t, mode, func(w *world) { w.status.Wants, w.noGateway = false, silent }, func(w *world) {
				if (w.suspended != 0) != (silent && mode == pair.Available) || w.suspended > 2*detect {
					t.Errorf("in the mode %s, with the gateway silent: %t, the host suspends after %s", mode, silent, w.suspended)
				}
			})
		}
	}
}

func TestConfirmTakesOverOnlyFromASilentPeerWhoseGateHasClosed(t *testing.T) {
	for name, c := range map[string]struct {
		member       string
		prepare      func(*world)
		takes, fails bool
	}{
		"a dead peer":          {"vm1", func(*world) {}, true, false},
		"another host":         {"vm3", func(*world) {}, false, false},
		"a peer that is heard": {"vm1", func(w *world) { w.heard = true }, false, false},
		"a peer without votes": {"vm1", func(w *world) { w.status.Lacks = nil }, false, false},
		"a peer with the VIP":  {"vm1", func(w *world) { w.answered = true }, false, true},
	} {
		run(t, pair.Confirm, c.prepare, func(w *world) {
			err := w.Confirm(context.Background(), c.member)
			if (w.tookOver != 0) != c.takes || (err != nil) != c.fails || c.takes && w.tookOver < time.Minute+detect {
				t.Errorf("%s: took over after %s, with %v", name, w.tookOver, err)
			}
		})
	}
}

func TestHostWarnsOnceOfAProbeThatFails(t *testing.T) {
	core, logs := observer.New(zap.WarnLevel)
	run(t, pair.Available, func(w *world) { w.probeFails, w.Log = true, zap.New(core) }, func(w *world) {
		if w.tookOver != detect || logs.FilterMessage("cannot check for duplicate addresses").Len() != 1 {
			t.Errorf("took over after %s, and logged %v", w.tookOver, logs.All())
		}
	})
}

// An agent that went on would switch off a peer that is back, as soon as it reaches the device.
func TestHostEndsAFenceThatIsNoLongerNeeded(t *testing.T) {
	const at = 5 * time.Second
	for name, happens := range map[string]func(*world){
		"a confirmation":   func(w *world) { _ = w.TakeOver(0, "confirmed") },
		"the peer is back": func(w *world) { w.change(func() { w.heard = true }) },
	} {
		var ended time.Duration
		run(t, pair.Fence, func(w *world) {
			g := w.group()
			g.Fence = func(ctx context.Context, _ pair.Host) error {
				<-ctx.Done()
				ended = time.Since(w.began)
				return ctx.Err()
			}
			w.Groups = func() []*Group { return []*Group{g} }
			time.AfterFunc(at, func() { happens(w) })
			time.AfterFunc(at+2*probeTime, func() {
				if d := w.waits.Load(); d != nil {
					t.Errorf("%s: the status still says %q", name, d.Text)
				}
			})
		}, func(*world) {
			if ended < at || ended > at+probeTime {
				t.Errorf("%s: the agent ended after %s", name, ended)
			}
		})
	}
}
