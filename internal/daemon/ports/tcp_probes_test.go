package ports

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

func TestATCPProbeIsAWarningUntilItSendsRequests(t *testing.T) {
	tier.CI(t)
	settings := &config.Config{Probe: config.Probe{Listen: netip.MustParseAddrPort("127.0.0.1:0")}}
	standby := func(context.Context) control.Role { return control.RoleStandby }
	p := Open(t.Context(), settings, Config{Role: standby, Log: zap.NewNop()})
	defer p.Close()
	p.Ready()
	address := p.Listeners()[0].Addr().String()
	testkit.Eventually(t, "a warning", func() bool {
		if conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", address); err == nil {
			conn.Close()
		}
		d := p.Diagnostics()
		return len(d) == 1 && d[0].Code == diag.CodeProbeWithoutRequest && strings.HasPrefix(d[0].Text, "127.0.0.1 ")
	})
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "no warning", func() bool {
		if response, err := new(http.Transport).RoundTrip(request); err == nil {
			response.Body.Close()
		}
		return len(p.Diagnostics()) == 0
	})
}

func TestTCPProbesAreToldFromOtherConnections(t *testing.T) {
	for name, test := range map[string]struct {
		connections int
		gap, silent time.Duration
		want        bool
	}{
		"a load balancer":      {4, 15 * time.Second, 0, true},
		"a fast load balancer": {20, 100 * time.Millisecond, 0, true},
		"one that has ended":   {4, 15 * time.Second, 2 * time.Minute, false},
		"a few tries":          {3, 5 * time.Second, 0, false},
		"a port scan":          {100, time.Millisecond, 0, false},
		"monitoring":           {10, 5 * time.Minute, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			probes := tcpProbes{http: new(control.Probers)}
			for range test.connections {
				time.Sleep(test.gap)
				probes.note(netip.MustParseAddr("192.0.2.1"))
			}
			time.Sleep(test.silent)
			if got := probes.diagnostics(); (len(got) > 0) != test.want {
				t.Errorf("%s: %v", name, got)
			}
		})
	}
}
