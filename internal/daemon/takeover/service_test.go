package takeover

import (
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/lan"
)

func TestStandbyIsCriticalWhileItsPeerAnswersOnlyARP(t *testing.T) {
	for _, mode := range pair.Modes() {
		for name, c := range map[string]struct {
			firewall func(*world)
			critical bool
		}{
			"all IP":       {dropAll, true},
			"only ping":    {func(w *world) { w.noPing = true }, false},
			"only its TCP": {func(w *world) { w.noTCP = true }, false},
		} {
			run(t, mode, func(w *world) {
				w.answered = true
				c.firewall(w)
			}, func(w *world) {
				all := w.diagnose()
				offers := w.lastOffer.Unanswered
				if slices.Contains(all, diag.PeerDropsIP("vm1", theVIP)) != c.critical || offers != (c.critical && mode == pair.Available) || w.fenced != 0 {
					t.Errorf("%s in the mode %s: offered %+v, and fenced after %s; the status has %v", name, mode, w.lastOffer, w.fenced, all)
				}
			})
		}
	}
}

func TestStandbyTriesOnlyThePortThatItsPeerHasNamed(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*world)
		want   []uint16
	}{
		"in contact":      {func(w *world) { w.heard = true }, nil},
		"a silent peer":   {unchanged, []uint16{lan.Echo, 80}},
		"that named none": {func(w *world) { w.status.Theirs.ServicePorts = nil }, []uint16{lan.Echo}},
	} {
		runWith(t, pair.Available, dropAll, func(w *world) {
			w.answered = true
			c.change(w)
		}, func(w *world) {
			if got := slices.Compact(slices.Sorted(slices.Values(w.pinged))); !slices.Equal(got, c.want) {
				t.Errorf("%s: tried %v", name, got)
			}
		})
	}
}

func TestHolderNamesOnlyAPortOnWhichItsServiceListens(t *testing.T) {
	for name, c := range map[string]struct {
		known []uint16
		want  map[netip.Addr]uint16
	}{
		"an unknown service":  {nil, nil},
		"a closed port":       {[]uint16{81}, nil},
		"the first that fits": {[]uint16{81, 80, 22}, map[netip.Addr]uint16{theVIP: 80}},
	} {
		run(t, pair.Available, func(w *world) {
			w.hold()
			w.heard = true
			w.ports = c.known
		}, func(w *world) {
			if !maps.Equal(w.sight.ServicePorts, c.want) {
				t.Errorf("%s: told %v", name, w.sight.ServicePorts)
			}
		})
	}
}

func TestServiceIsNeverGuessedBesideUnits(t *testing.T) {
	ssh := []netstate.Listener{{At: netip.MustParseAddrPort("0.0.0.0:22")}}
	syslog := []netstate.Listener{{At: netip.MustParseAddrPort("0.0.0.0:514"), UDP: true}}
	for name, c := range map[string]struct {
		units   []config.Service
		sockets []netstate.Listener
		port    uint16
		want    bool
	}{
		"a hook's service":      {nil, ssh, 22, true},
		"a unit without ports":  {make([]config.Service, 1), ssh, 22, false},
		"a port for UDP":        {nil, syslog, 514, false},
		"ping beside it":        {nil, syslog, lan.Echo, false},
		"ping and nothing else": {nil, nil, lan.Echo, true},
	} {
		w := newWorld(pair.Available)
		w.cfg.Services = c.units
		if got := w.group.isService(c.sockets, netip.AddrPortFrom(theVIP, c.port)); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// With the same firewall on both hosts, the VIP would go back and forth.
func TestHostThatServedNobodyDoesNotBlameItsSuccessorAtOnce(t *testing.T) {
	run(t, pair.Available, func(w *world) {
		w.hold()
		dropAll(w)
		w.ignores = true
		w.offer = &lan.Offer{Unanswered: true}
		w.after(3*time.Second, func() {
			w.own = pair.Seat{Lacks: true, Gains: true, Healthy: true}
			w.answered = true
		})
		w.after(secondChance, func() {
			if w.released == 0 || w.lastOffer.Unanswered {
				t.Errorf("released after %s, and offered %+v", w.released, w.lastOffer)
			}
		})
	}, func(w *world) {
		if !w.lastOffer.Unanswered {
			t.Error("the successor answers nothing, and is never told")
		}
	})
}
