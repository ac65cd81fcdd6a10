package doctor

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/vip"
)

func standby() *Host {
	return &Host{files: fstest.MapFS{}, listeners: noListeners, cfg: &config.Config{
		Node: config.Node{Address: netip.MustParseAddrPort("10.11.12.4:7600")},
		VIP:  vip.Config{Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("10.11.12.20/32")}}},
	}}
}

// result sums up a check as the report does.
func result(found []Finding, err error) string {
	switch {
	case len(found) > 0:
		return "! " + found[0].What + "; " + found[0].Remedy
	case err != nil:
		return "? " + err.Error()
	}
	return "ok"
}

func TestFirewallIsOKOnlyWhereAPortIsShownToBeOpen(t *testing.T) {
	const (
		rule = `,{"rule":{"family":"ip","table":"filter","chain":"INPUT","expr":[`
		// nft does not show what a match of iptables tests.
		opaque  = `{"chain":{"family":"ip","table":"filter","name":"INPUT","hook":"input","policy":"drop"}}` + rule + `{"xt":null},{"accept":null}]}}`
		namesIt = opaque + rule + `{"match":{"op":"==","left":{"payload":{"protocol":"tcp","field":"dport"}},"right":80}},{"accept":null}]}}`
	)
	for name, c := range map[string]struct{ rules, probe, peer, service, want string }{
		"nobody can test":                 {opaque, "tcp://10.11.12.20:80", "", "", "? vm2 could not test TCP port 7600"},
		"the peer port is dropped":        {opaque, "", "dropped", "", "! vm2 cannot connect to 10.11.12.4:7600; `iptables -I INPUT -p tcp --dport 7600"},
		"the peer port is rejected":       {opaque, "", "refused", "", "! vm2 cannot connect to 10.11.12.4:7600"},
		"the network drops it":            {"", "", "dropped", "", "! vm2 cannot connect to 10.11.12.4:7600; open TCP port 7600"},
		"the service's port is dropped":   {opaque, "tcp://10.11.12.20:80", "connected", "dropped", "! vm2 cannot connect to 10.11.12.4:80"},
		"it may be open to clients":       {namesIt, "tcp://10.11.12.20:80", "connected", "dropped", "? vm2 cannot connect to 10.11.12.4:80, which may be open"},
		"the service is stopped":          {namesIt, "tcp://10.11.12.20:80", "connected", "refused", "ok"},
		"the refusal may be the firewall": {opaque, "tcp://10.11.12.20:80", "connected", "refused", "? no other member could show that TCP port 80"},
		"the service's port is unknown":   {opaque, "", "connected", "", "? the service's port is not known"},
		"nothing filters":                 {"", "", "connected", "", "ok"},
	} {
		h := standby()
		h.cfg.DrillProbe = c.probe
		h.run = func(context.Context, ...string) (string, error) { return `{"nftables":[` + c.rules + `]}`, nil }
		h.testPorts = func(_ context.Context, test control.PortTest) ([]control.PortResult, error) {
			r := control.PortResult{Member: "vm2"}
			for _, at := range test.Targets {
				r.Outcomes = append(r.Outcomes, map[uint16]string{7600: c.peer, 80: c.service}[at.Port()])
			}
			return []control.PortResult{r}, nil
		}
		if got := result(firewall(t.Context(), h)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestHeartbeatsReportLossThatTheLeaseSurvives(t *testing.T) {
	for answered, lossy := range map[int]bool{200: false, 197: false, 190: true, 140: true, 0: false} {
		h := standby()
		h.cfg.Detect = 1e9
		if found := h.judge(&Watched{Ways: []Way{{Host: "vm2", Asked: 200, Answered: answered}}}); (len(found) > 0) != lossy {
			t.Errorf("%d of 200 answered: found %+v", answered, found)
		}
	}
}

func TestDiskReportsAWriteThatFails(t *testing.T) {
	h := standby()
	h.cfg.DataDir = testkit.Script(t, "") // no directory
	h.dataDir = hostreport.DataDir("vm1", h.cfg.DataDir)
	if got := result(disk(t.Context(), h)); !strings.HasPrefix(got, "! vm1 cannot write to") {
		t.Error(got)
	}
}

func TestChecksThatNeedTheDaemonAreNotOKWithoutIt(t *testing.T) {
	h := standby()
	h.statusErr, h.cfg.Probe.Listen = errors.New("not running"), netip.MustParseAddrPort("10.11.12.4:761")
	for _, c := range []check{{"probe", probe}, {"witness", witnessStore}} {
		if _, err := c.run(t.Context(), h); err == nil || errors.Is(err, errNotApplicable) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestServicesKnowTheUnitOfTheExampleHook(t *testing.T) {
	h := standby()
	h.cfg.Hooks, h.status.Node.State = hooks.Config{Notify: []string{"/etc/vipd/notify.sh"}}, control.StateBackup
	files := fstest.MapFS{"etc/vipd/notify.sh": {Data: []byte(testkit.Read(t, "../../deploy/examples/notify.sh"))}}
	h.files = files
	if found := h.hookedUnits(h.cfg); len(found) > 0 {
		t.Errorf("disabled and stopped: %+v", found)
	}
	files["etc/systemd/system/multi-user.target.wants/apache2.service"] = &fstest.MapFile{}
	files["sys/fs/cgroup/system.slice/apache2.service/cgroup.procs"] = &fstest.MapFile{Data: []byte("71\n")}
	if found := h.hookedUnits(h.cfg); len(found) != 2 {
		t.Errorf("enabled and running: %+v", found)
	}
}

func TestFirewallTestsTheMainPortAndEachWebPort(t *testing.T) {
	h := standby()
	h.cfg.Services = []config.Service{{Unit: "apache2.service", Liveness: netip.MustParseAddrPort("127.0.0.1:81")}}
	for _, c := range []struct{ named, want []uint16 }{
		{nil, []uint16{81}},
		{[]uint16{8080, 80, 443, 8404}, []uint16{8080, 80, 443}},
	} {
		var got []uint16
		for _, n := range h.service(h.cfg, control.VIP{Ports: c.named}) {
			got = append(got, n.port)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("the holder has named %v, and the ports are %v", c.named, got)
		}
	}
}

func noListeners() ([]netstate.Listener, error) { return nil, nil }
