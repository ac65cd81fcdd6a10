package setup

import (
	"context"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/netstate"
)

// startsAt makes the new cluster start nginx, with a socket.
func (m *machine) startsAt(l netstate.Listener) {
	m.enter = func(context.Context) error {
		m.units["nginx.service"]["ActiveState"] = "active"
		return nil
	}
	m.Listeners = func(context.Context, string) ([]netstate.Listener, bool, error) {
		return []netstate.Listener{l}, true, nil
	}
}

// requireServices sets nginx up, and compares the key services and the last line of the output.
func (m *machine) requireServices(t *testing.T, items, said string) {
	t.Helper()
	changes, err := Run(t.Context(), serving("nginx.service"), m.Host)
	if err != nil {
		t.Fatal(err)
	}
	f, _ := readFile(m.File)
	if !strings.Contains(f.content, "\nservices: ["+items+"]\n") || strings.Contains(f.content, "\nchecks:") {
		t.Errorf("want the items %s:\n%s", items, f.content)
	}
	if !strings.Contains(changes[len(changes)-1], said) {
		t.Errorf("output %q, want %q at its end", changes, said)
	}
}

func TestSetupWritesLivenessForAWebServer(t *testing.T) {
	at := netip.MustParseAddrPort("127.0.0.1:81")
	m := newMachine(t)
	m.startsAt(netstate.Listener{At: netip.AddrPortFrom(netip.IPv4Unspecified(), at.Port())})
	m.requireServices(t, `{unit: nginx.service, liveness: "`+at.String()+`"}`, "vipd kills it")
}

func TestSetupSaysThatAHangGoesUnnoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t)
		m.startsAt(netstate.Listener{At: netip.MustParseAddrPort("0.0.0.0:53"), UDP: true})
		m.requireServices(t, "nginx.service", "will go unnoticed")
	})
}

func TestSetupFindsThePortOfAServerThatStartsSlowly(t *testing.T) {
	management := netstate.Listener{At: netip.MustParseAddrPort("127.0.0.1:6082")}
	web := netstate.Listener{At: netip.MustParseAddrPort("0.0.0.0:6081")}
	for name, c := range map[string]struct {
		first         []netstate.Listener
		active, opens time.Duration // after the bootstrap
		ranBefore     bool
	}{
		"its management port comes first": {first: []netstate.Listener{management}, opens: 5 * time.Second},
		"it loads a JVM":                  {opens: 40 * time.Second},
		"it tells systemd late":           {active: 40 * time.Second},
		"only its earlier run shows it":   {opens: time.Hour, ranBefore: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMachine(t)
				var started time.Time
				m.enter = func(context.Context) error {
					started = time.Now()
					m.units["nginx.service"]["ActiveState"] = "activating"
					return nil
				}
				run := m.Run
				m.Run = func(ctx context.Context, argv ...string) (string, error) {
					if !started.IsZero() && time.Since(started) >= c.active {
						m.units["nginx.service"]["ActiveState"] = "active"
					}
					return run(ctx, argv...)
				}
				m.Listeners = func(context.Context, string) ([]netstate.Listener, bool, error) {
					if (started.IsZero() && c.ranBefore) || (!started.IsZero() && time.Since(started) >= c.opens) {
						return []netstate.Listener{management, web}, true, nil
					}
					return c.first, true, nil
				}
				m.requireServices(t, `{unit: nginx.service, liveness: "127.0.0.1:6081"}`, "vipd kills it")
			})
		})
	}
}

func newJoiner(t *testing.T) *machine {
	t.Helper()
	m := newMachine(t)
	m.Peer = netip.MustParseAddrPort("10.11.12.5:7600")
	m.checks = []string{"nginx.service", "nginx.service=127.0.0.1:443"}
	return m
}

func TestSetupOfAJoinerTakesLivenessFromTheCluster(t *testing.T) {
	newJoiner(t).requireServices(t, `{unit: nginx.service, liveness: "127.0.0.1:443"}`, "vipd kills it")
}

func TestSetupKeepsTheRunningFileIfLivenessIsRefused(t *testing.T) {
	m := newJoiner(t)
	m.failing = "Reload"
	m.requireServices(t, "nginx.service", "started vipd.service")
	if len(m.warnings) != 1 {
		t.Errorf("warnings %v", m.warnings)
	}
}
