package setup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/vipd/vipd/deploy"
	"github.com/vipd/vipd/internal/daemon/ownaddress"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/testkit"
)

// machine stands in for systemctl and the daemon. `make verify STAGES=acceptance` runs the setup against the real ones.
type machine struct {
	Host
	units    map[string]unit
	outputs  map[string]string // of other commands
	cluster  string
	checks   []string // of its members
	gate     bool
	warnings []diag.Diagnostic
	changes  int          // so far
	before   func() error // called before each change
	enter    func(context.Context) error
	leave    error
	calls    []string // of systemctl and the daemon, as in "stop nginx.service" and "Release"
	failing  string   // the call that fails with errFailing
}

var errFailing = errors.New("the call fails")

func (m *machine) call(words ...string) error {
	call := strings.Join(words, " ")
	if m.calls = append(m.calls, call); call == m.failing {
		return errFailing
	}
	return nil
}

func newUnit(name, active, file string, more unit) unit {
	u := unit{"Id": name, "LoadState": "loaded", "CanStart": "yes", "CanStop": "yes", "ActiveState": active, "UnitFileState": file}
	maps.Copy(u, more)
	return u
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	dir := t.TempDir()
	m := &machine{units: map[string]unit{}, before: func() error { return nil }, enter: func(context.Context) error { return nil }}
	for _, u := range []unit{
		newUnit("vipd.service", "inactive", "disabled", unit{"Wants": "network-online.target vipd-close.service"}),
		newUnit("vipd-close.service", "inactive", "static", nil),
		newUnit("nginx.service", "active", "enabled", unit{"WantedBy": "multi-user.target"}),
		newUnit("masked.service", "inactive", "masked", unit{"LoadState": "masked"}),
		newUnit("db.service", "active", "enabled", unit{"Type": "oneshot", "ConsistsOf": "db@main.service"}),
		newUnit("db@main.service", "active", "enabled-runtime", unit{"PartOf": "db.service", "WantedBy": "db.service"}),
	} {
		m.units[u.name()] = u
	}
	m.Host = Host{
		File: filepath.Join(dir, "vipd.yaml"), Unit: "vipd.service", DataDir: filepath.Join(dir, "data"), Network: network("eth0 10.11.12.4/24"),
		Run: m.run, Daemon: m, Warn: func(d diag.Diagnostic) { m.warnings = append(m.warnings, d) },
	}
	m.write(t, deploy.Configuration)
	return m
}

func (m *machine) write(t *testing.T, text string) {
	t.Helper()
	if err := os.WriteFile(m.File, []byte(text), 0o640); err != nil {
		t.Fatal(err)
	}
}

func (m *machine) run(_ context.Context, argv ...string) (out string, err error) {
	if argv[0] != "systemctl" {
		return m.outputs[strings.Join(argv, " ")], nil
	}
	names := argv[slices.Index(argv, "--")+1:]
	if err := m.call(argv[1], strings.Join(names, " ")); err != nil {
		return "", err
	}
	for _, name := range names {
		u, known := m.units[name]
		if !known {
			u = unit{"Id": name, "LoadState": "not-found", "ActiveState": "inactive"}
		}
		switch verb := argv[1]; verb {
		case "show":
			for key, value := range u {
				out += key + "=" + value + "\n"
			}
		case "is-active":
			if u["ActiveState"] != "active" {
				return "", errors.New("inactive")
			}
		case "enable", "disable":
			err, u["UnitFileState"] = m.change(), verb+"d"
		case "stop":
			err, u["ActiveState"] = m.change(), "inactive"
		case "start", "restart":
			if err, u["ActiveState"] = m.change(), "active"; name == m.Unit {
				m.gate, m.units["vipd-close.service"]["ActiveState"] = true, "active"
				err = errors.Join(err, os.MkdirAll(m.DataDir, 0o700))
			}
		}
	}
	return out, err
}

func (m *machine) change() error { m.changes++; return m.before() }

func (m *machine) Cluster(context.Context) (string, error)             { return m.cluster, m.call("Cluster") }
func (m *machine) Check(context.Context, string, netip.AddrPort) error { return m.call("Check") }
func (m *machine) Checks(context.Context) []string                     { return m.checks }
func (m *machine) Reload(context.Context) error                        { return m.call("Reload") }
func (m *machine) Settle(context.Context) error                        { return m.change() }
func (m *machine) Leave(context.Context) error                         { return errors.Join(m.call("Leave"), m.leave) }

// Warnings reports an enabled umbrella, as the daemon's check does.
func (m *machine) Warnings(context.Context) (all []diag.Diagnostic) {
	if slices.Contains(m.calls, "stop db@main.service") && m.units["db.service"].enabled() {
		all = append(all, diag.Enabled("db@main.service", "db.service", false))
	}
	return all
}

func (m *machine) Release() error { m.gate = false; return m.call("Release") }

func (m *machine) Enter(ctx context.Context) error {
	err := m.enter(ctx)
	if err == nil {
		m.cluster = "ff3b17715efe7f02"
	}
	return err
}

// state describes all that a setup may change.
func (m *machine) state() string {
	f, _ := readFile(m.File)
	files, _ := os.ReadDir(filepath.Dir(m.File))
	return fmt.Sprint(m.units, m.gate, m.cluster, files, f)
}

func (m *machine) setUp(t *testing.T, r Request) {
	t.Helper()
	if _, err := Run(t.Context(), r, m.Host); err != nil {
		t.Fatal(err)
	}
}

// refuses requires a refusal that changes nothing, not even for a moment.
func (m *machine) refuses(t *testing.T, r Request, want diag.Code) {
	t.Helper()
	state, changes := m.state(), m.changes
	_, err := Run(t.Context(), r, m.Host)
	if d, _ := diag.Of(err); d.Code != want || m.state() != state || m.changes != changes {
		t.Errorf("%s: %v after %d changes, want %s after none", r.Flags(), err, m.changes-changes, want)
	}
}

func serving(units ...string) Request { return Request{VIPs: []string{"10.11.12.20"}, Services: units} }

func TestSetupHandsTheServiceToVipd(t *testing.T) {
	m, r := newMachine(t), serving("nginx.service")
	m.setUp(t, r)
	nginx, vipd := m.units["nginx.service"], m.units["vipd.service"]
	if nginx.enabled() || nginx.running() || !vipd.enabled() || !vipd.running() || m.cluster == "" || m.warnings != nil {
		t.Errorf("%s\n%v", m.state(), m.warnings)
	}
	if got := FlagsOf(m.File); got != "--vip 10.11.12.20 --service nginx.service" {
		t.Errorf("flags for another host: %q", got)
	}
}

func TestSetupRepeatedOnTheHolderChangesNothing(t *testing.T) {
	m, r := newMachine(t), serving("nginx.service")
	m.setUp(t, r)
	m.units["nginx.service"]["ActiveState"] = "active"
	m.Network = network("eth0 10.11.12.4/24", "eth0 10.11.12.20/32")
	m.Address = ownaddress.Chosen(m.DataDir)
	if m.Address.String() != "10.11.12.4:7600" {
		t.Fatalf("the daemon is to run with %s", m.Address)
	}
	state := m.state()
	for _, r.Address = range []string{"", "10.11.12.4", ":7600"} {
		if m.setUp(t, r); m.state() != state {
			t.Errorf("before: %s\nafter: %s", state, m.state())
		}
	}
	for _, r.Address = range []string{"10.11.12.44", ":7601"} {
		m.refuses(t, r, diag.CodeSetupAlreadyMember)
	}
	m.refuses(t, vips("10.11.12.21"), diag.CodeSetupAlreadyMember)
}

func TestSetupKeepsAnEditedFile(t *testing.T) {
	m := newMachine(t)
	m.setUp(t, serving())
	generated := testkit.Read(t, m.File)
	m.cluster = ""
	for _, text := range []string{deploy.Configuration + "# mine\n", generated + "detect: 1s\n", strings.ReplaceAll(generated, "12.20", "12.21")} {
		m.write(t, text)
		m.refuses(t, serving(), diag.CodeSetupFileEdited)
		if flags := FlagsOf(m.File); flags != "" {
			t.Errorf("an edited file has the flags %q", flags)
		}
	}
	m.write(t, generated)
	m.setUp(t, vips("10.11.12.22"))
	if err := errors.Join(os.Rename(m.File, m.File+".kept"), os.Symlink(m.File+".kept", m.File)); err != nil {
		t.Fatal(err)
	}
	m.cluster = ""
	m.refuses(t, serving(), diag.CodeSetupFileEdited)
}

func TestSetupRefusesUnsuitableUnits(t *testing.T) {
	m := newMachine(t)
	for name, want := range map[string]diag.Code{
		"missing.service": diag.CodeSetupUnitUnusable, "masked.service": diag.CodeSetupUnitUnusable,
		"ngin*": diag.CodeSetupBadFlag, "db@.service": diag.CodeSetupBadFlag, "": diag.CodeSetupBadFlag,
	} {
		m.refuses(t, serving("nginx.service", name), want)
	}
}

func TestSetupDisablesAnUmbrellaWithoutOtherParts(t *testing.T) {
	for parts, kept := range map[string]bool{"db@main.service": false, "db@main.service db@other.service": true} {
		m := newMachine(t)
		m.units["db.service"]["ConsistsOf"] = parts
		m.setUp(t, serving("db@main.service"))
		if m.units["db.service"].enabled() != kept || (len(m.warnings) == 1) != kept {
			t.Errorf("%s: %v, %v", parts, m.units["db.service"], m.warnings)
		}
	}
}

func TestSetupIsUndoneWhereverItFailsOrIsInterrupted(t *testing.T) {
	r, whole := serving("db@main.service", "nginx.service"), newMachine(t)
	whole.setUp(t, r)
	var reported []diag.Diagnostic
	for at := 1; at <= whole.changes; at++ {
		for _, interrupt := range []bool{false, true} {
			m := newMachine(t)
			if at%2 == 0 {
				os.Remove(m.File)
			}
			ctx, cancel := context.WithCancel(t.Context())
			m.before = func() error {
				if m.changes == at && interrupt {
					cancel()
				} else if m.changes == at {
					return errors.New("it fails")
				}
				return nil
			}
			state := m.state()
			_, err := Run(ctx, r, m.Host)
			if d, ok := diag.Of(err); ok {
				reported = append(reported, d)
			}
			if err == nil || m.state() != state {
				t.Errorf("change %d, interrupt %t: %v\nbefore: %s\nafter: %s", at, interrupt, err, state, m.state())
			}
			cancel()
		}
	}
	if !diag.Has(reported, diag.CodeSetupInterrupted) || !diag.Has(reported, diag.CodeSetupStartFailed) {
		t.Errorf("the failures were reported as %v", reported)
	}
}

func TestSetupKeepsTheDataOfAHostThatCannotLeave(t *testing.T) {
	m, refused := newMachine(t), errors.New("refused")
	m.enter = func(context.Context) error { return refused }
	state := m.state()
	if _, err := Run(t.Context(), serving("nginx.service"), m.Host); !errors.Is(err, refused) || m.state() != state {
		t.Errorf("%v\nbefore: %s\nafter: %s", err, state, m.state())
	}
	m.leave = errors.New("no leader")
	_, err := Run(t.Context(), serving("nginx.service"), m.Host)
	if d, _ := diag.Of(err); d.Code != diag.CodeSetupIncomplete || !m.units[m.Unit].running() || FlagsOf(m.File) == "" {
		t.Errorf("%v\n%s", err, m.state())
	}
}

func TestSetupLetsAnInterruptedJoinFinishUnlessItHangs(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := newMachine(t)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			m.enter = func(ctx context.Context) error {
				if cancel(); hangs {
					<-ctx.Done()
				}
				return ctx.Err()
			}
			state := m.state()
			if _, err := Run(ctx, serving(), m.Host); (err != nil) != hangs || (m.state() == state) != hangs {
				t.Errorf("hangs %t: %v\n%s", hangs, err, m.state())
			}
		})
	}
}

func TestSetupNamesTheCommandThatOpensTheFirewall(t *testing.T) {
	const (
		zone, zones, ufw = "firewall-cmd --zone=public --list-all", "firewall-cmd --get-active-zones", "ufw status verbose"
		open             = "firewall-cmd --zone=public --permanent --add-port=7600/tcp && firewall-cmd --reload"
		active           = "Status: active\nDefault: deny (incoming), allow (outgoing)\n\nTo  Action  From\n22/tcp (OpenSSH)  ALLOW IN  Anywhere\n"
	)
	tests := []struct {
		outputs map[string]string
		command string
		blocks  bool
	}{
		{map[string]string{zone: "  target: default\n  sources: \n  services: ssh\n  ports: 17600/tcp\n  protocols: \n  rich rules: \n"}, open, true},
		{map[string]string{zone: "  ports: 80/tcp 7600/tcp\n"}, "", false},
		{map[string]string{zone: "  target: ACCEPT\n"}, "", false},
		{map[string]string{zone: "  services: ha\n", "firewall-cmd --info-service=ha": "ha\n  ports: 7600/tcp\n"}, "", false},
		{map[string]string{zone: "  ports: 7000-8000/tcp\n"}, open, false},
		{map[string]string{zone: "  ports: \n", zones: "trusted\n  sources: 10.11.12.0/24\n"}, open, false},
		{map[string]string{ufw: "Status: inactive\n"}, "", false},
		{map[string]string{ufw: active}, "ufw allow 7600/tcp", true},
		{map[string]string{ufw: active + "7600/udp  ALLOW IN  Anywhere\n"}, "ufw allow 7600/tcp", true},
		{map[string]string{ufw: active + "7600  ALLOW IN  10.11.12.0/24\n"}, "", false},
		{map[string]string{ufw: active + "Anywhere  ALLOW IN  10.11.12.0/24\n"}, "ufw allow 7600/tcp", false},
	}
	for _, test := range tests {
		m := newMachine(t)
		if m.outputs = test.outputs; test.outputs[zone] != "" {
			m.units["firewalld.service"], m.outputs["firewall-cmd --get-zone-of-interface eth0"] = newUnit("firewalld.service", "active", "enabled", nil), "public\n"
		}
		if m.Peer = netip.MustParseAddrPort("10.11.12.5:7600"); test.blocks {
			m.refuses(t, serving(), diag.CodeSetupFirewall)
			m.Peer = netip.AddrPort{}
		}
		m.setUp(t, serving())
		if got := fmt.Sprint(m.warnings); (len(m.warnings) > 0) != (test.command != "") || !strings.Contains(got, test.command) {
			t.Errorf("%q: %s, want %q", test.outputs, got, test.command)
		}
	}
}
