package services

import (
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
)

func TestInspectSaysWhatToListOrAdd(t *testing.T) {
	type definition = systemd.Definition
	for name, test := range map[string]struct {
		define func(*definition)
		want   string // in the error, or else in the only warning
		fails  bool
	}{
		"ordinary":            {func(*definition) {}, "", false},
		"missing":             {func(d *definition) { d.State.Load = "not-found" }, "not installed", true},
		"ends":                {func(d *definition) { d.Ends = true }, "RemainAfterExit=yes", true},
		"refuses":             {func(d *definition) { d.Manual = false }, "RefuseManualStop=no", true},
		"two names":           {func(d *definition) { d.ID = "b" }, "which is listed too", true},
		"an enabled alias":    {func(d *definition) { d.ID, d.Booted = "c", "c" }, "write c in services", false},
		"enabled":             {func(d *definition) { d.Booted = "a" }, "systemctl disable a", false},
		"an enabled socket":   {func(d *definition) { d.Booted = "a.socket" }, "systemctl disable --now a.socket", false},
		"an enabled user":     {func(d *definition) { d.Booted = "c" }, "list it in services", false},
		"a listed starter":    {func(d *definition) { d.Booted = "b" }, "", false},
		"a target's outsider": {func(d *definition) { d.Loose = []string{"b", "c"} }, "list c in services too, or give it PartOf=a", false},
		"a part":              {func(d *definition) { d.Unawaited = []string{"b", "c"} }, "does not wait for c,", false},
		"listed parts":        {func(d *definition) { d.Unawaited, d.Loose = []string{"b"}, []string{"b"} }, "", false},
		"leaves processes":    {func(d *definition) { d.LeavesProcesses = "c" }, "systemctl edit c", false},
	} {
		host := new(systemdtest.Host)
		host.Define("a", test.define)
		warnings, err := Inspect(t.Context(), host, Default("a"), list("a", "b"))
		got := strings.Join(diag.Lines(warnings), "") + hint.Text(err)
		if (err != nil) != test.fails || len(warnings) > 1 || !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// audit runs an audit of the items, which serve at the VIPs.
func (f *fixture) audit(items []Service, vips ...string) (*Audit, *atomic.Pointer[Subject]) {
	s := &Subject{Items: items, Listed: items}
	for _, vip := range vips {
		s.VIPs = append(s.VIPs, netip.MustParseAddr(vip))
	}
	a, subject := new(Audit), new(atomic.Pointer[Subject])
	subject.Store(s)
	go a.Run(f.Context(), f, func() Subject { return *subject.Load() })
	time.Sleep(time.Millisecond)
	return a, subject
}

func TestAuditWarnsIfNoPortIsOnAVIP(t *testing.T) {
	agent := Of(&ocf.Resource{Name: "db", Type: "pgsql"})
	for name, test := range map[string]struct {
		a, b  string
		more  []Service
		warns bool
		ports []uint16
	}{
		"loopback":          {"127.0.0.1:5432 [::1]:5432", "", nil, true, nil},
		"the node's IP":     {"192.0.2.4:80", "", nil, true, nil},
		"behind a proxy":    {"127.0.0.1:5432", "0.0.0.0:443 [::]:443 192.0.2.20:80", nil, false, []uint16{80, 443}},
		"the second VIP":    {"[2001:db8::20]:80", "", nil, false, []uint16{80}},
		"no socket":         {"", "", nil, false, nil},
		"an agent's daemon": {"127.0.0.1:5432", "", []Service{agent}, false, nil},
		"a file system":     {"127.0.0.1:5432", "", []Service{Of(&ocf.Resource{Name: "disk", Type: "Filesystem"})}, true, nil},
	} {
		simulate(t, func(f *fixture) {
			f.Listen("a", strings.Fields(test.a)...)
			f.Listen("b", strings.Fields(test.b)...)
			f.hold()
			a, _ := f.audit(append(test.more, list("a", "b")...), "192.0.2.20", "2001:db8::20")
			if got := a.Diagnostics(); len(got) > 0 != test.warns || !slices.Equal(a.Ports(), test.ports) {
				f.Errorf("%s: %v, ports %v", name, got, a.Ports())
			}
		})
	}
}

func TestAuditFollowsTheFilesAndTheRole(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.hold()
		a, subject := f.audit(list("a", "b"), "192.0.2.20")
		expect := func(within time.Duration, what string, want ...diag.Code) {
			time.Sleep(within + time.Second)
			var got []diag.Code
			for _, d := range a.Diagnostics() {
				got = append(got, d.Code)
			}
			if !slices.Equal(got, want) {
				f.Errorf("%s: %v, want %v", what, got, want)
			}
		}
		f.Listen("b", "127.0.0.1:80")
		expect(recheckInterval, "a late socket", diag.UnitNotOnVIP)
		subject.Store(&Subject{Items: list("a", "b")})
		expect(0, "a standby")
		f.Define("a", func(d *systemd.Definition) { d.Manual = false })
		f.Define("b", func(d *systemd.Definition) { d.State.Load = "masked" })
		expect(auditInterval, "changed files", diag.UnitUnsuitable)
		f.Define("a", nil)
		expect(recheckInterval, "a repair")
	})
}

func TestUnitThatLosesItsDaemonIsAWarning(t *testing.T) {
	if o := observeUnit("a", systemd.State{Active: "active", Emptied: true}); !o.runs() || o.Warning.Code != diag.UnitEmptied {
		t.Errorf("got %+v", o)
	}
}

func TestReloadSparesTheUnitsThatStay(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.Start(f.Context()))
		f.set("a", "c")
		f.wantJobs("start a", "start b", "stop b")
		if f.change(func() {}); !slices.Equal(f.spared, []string{"a"}) {
			f.Errorf("the reload spares %q", f.spared)
		}
		f.must(f.m.Start(f.Context()))
		if f.must(f.m.StopAfter(f.Context(), "a")); f.spared != nil {
			f.Errorf("a stop of the service spares %q", f.spared)
		}
	})
}

func TestUnitHasRecoveredIfItRunsAfterAFailedStart(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Break("b", true)
		if err := f.m.Start(f.Context()); err == nil || f.m.Recovered() {
			f.Fatalf("a broken unit: %v", err)
		}
		f.Break("b", false)
		f.Queue("b", true)
		if time.Sleep(time.Second); !f.m.Recovered() {
			f.Error("it runs, and has not recovered")
		}
		if f.must(f.m.Start(f.Context())); f.m.Recovered() {
			f.Error("it is adopted, and still counts as recovered")
		}
	})
}
