//go:build integration

package main

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/preflight"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/vip"
)

func ownNetwork(t *testing.T) { t.Helper(); testkit.OwnNetwork(t) }

func ip(t *testing.T, args ...string) { t.Helper(); testkit.IP(t, args...) }

// gateGone is what vipd release says at its end.
const gateGone = "vipd: no gate is left: this host answers for the VIP if another program configures it\n"

func TestReleaseRemovesWhatADeadDaemonLeft(t *testing.T) {
	ownNetwork(t)
	w := newWorld(t)
	ip(t, "address", "add", "42.159.241.126/32", "dev", "lo")

	steps := []struct {
		what string
		want outcome
	}{
		{"the address is there", outcome{Stderr: "vipd: removed 42.159.241.126\n" + gateGone}},
		{"nothing is there", outcome{Stderr: gateGone}},
	}
	for _, step := range steps {
		if d := cmp.Diff(step.want, vipd(t, "release", "--config", w.config("down"))); d != "" {
			t.Errorf("release while %s (-want +got):\n%s", step.what, d)
		}
	}
	if found := addresses(t); len(found) != 2 {
		t.Errorf("lo has %v, want its own two only", found)
	}
}

// TestReleaseKnowsWhatADeadDaemonHadBeforeItsFileWasEdited leaves an address behind a gate although
// the address is no longer in the file, and another address for a socket whose file is gone.
func TestReleaseKnowsWhatADeadDaemonHadBeforeItsFileWasEdited(t *testing.T) {
	ownNetwork(t)
	w := newWorld(t)
	gone := filepath.Join(w.dir, "gone.sock")
	for socket, address := range map[string]string{filepath.Join(w.dir, "down.sock"): "192.0.2.1/32", gone: "192.0.2.2/32"} {
		cfg := vip.Config{Instance: socket, Addresses: []vip.Address{{Prefix: netip.MustParsePrefix(address), Interface: "lo"}}}
		_, err := vip.Arm(cfg, zap.NewNop())
		if err := errors.Join(err, vip.NewBinder(cfg).Bind(time.Minute)); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		args []string
		want outcome
	}{
		{[]string{"release", "--config", w.config("down")}, outcome{Stderr: "vipd: removed 192.0.2.1\n" + gateGone}},
		{[]string{"release", "--socket", gone}, outcome{Stderr: "vipd: removed 192.0.2.2\n" + gateGone}},
		{[]string{"release", "--socket", gone}, outcome{Stderr: gateGone}},
	} {
		if d := cmp.Diff(step.want, vipd(t, step.args...)); d != "" {
			t.Errorf("%v (-want +got):\n%s", step.args, d)
		}
	}
	if out, err := exec.Command("tc", "filter", "show", "dev", "lo", "ingress").CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("filters on lo: %s, %v; want none", out, err)
	}
}

func TestReleaseLeavesALiveDaemonAlone(t *testing.T) {
	ownNetwork(t)
	w := newWorld(t)
	ip(t, "address", "add", "42.159.241.126/32", "dev", "lo")

	want := outcome{
		Code: control.CodeFailed,
		Stderr: "vipd: nothing was released: a daemon is already running: it has " + filepath.Join(w.dir, "vm1.sock") + "\n" +
			"hint: stop it first; a second instance on this host needs a configuration file of its own\n",
	}
	if d := cmp.Diff(want, vipd(t, "release", "--config", w.config("vm1"))); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	if found := addresses(t); len(found) != 3 {
		t.Errorf("lo has %v, want the floating address still", found)
	}
}

func addresses(t *testing.T) []net.Addr {
	t.Helper()
	found, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestCheckSaysWhatAConfigurationMeans(t *testing.T) {
	ownNetwork(t)
	ip(t, "link", "add", "eth0", "type", "veth", "peer", "name", "switch")
	ip(t, "address", "add", "10.11.12.4/24", "dev", "eth0")
	ip(t, "link", "set", "eth0", "up")
	ip(t, "link", "set", "switch", "up")
	dir := t.TempDir()
	script := filepath.Join(dir, "script.sh")
	write(t, script, "#!/bin/sh\n")
	if err := os.Chmod(script, 0o700); err != nil {
		t.Fatal(err)
	}
	secret := filepath.Join(dir, "secret")
	write(t, secret, strings.Repeat("0123456789abcdef", 2))

	files := []struct{ name, text string }{
		{"small", "node: {name: vm1, address: 10.11.12.4}\nvip: {interface: eth0, addresses: [42.159.241.126]}\n"},
		{"full", fmt.Sprintf(`node: {name: vm1, address: 10.11.12.4:7601}
vip: {interface: lo, addresses: [42.159.241.126, "2001:db8::7"]}
detect: 200ms
checks: [{name: appsvc, script: [%[1]s, --fast], interval: 1s, timeout: 900ms, fall: 2, rise: 3, user: nobody}]
hooks: {notify: %[1]s, timeout: 30s, user: nobody}
`, script)},
		{"everything", fmt.Sprintf(`node: {name: vm1, address: 10.11.12.4, priority: 150}
vip: {interface: eth0, addresses: [42.159.241.126], announce: false}
detect: 1m
preempt: true
preempt_delay: 10s
all_unhealthy: release
relay: direct
drain_time: 10m
allow_two_voters: true
checks:
  - {name: web, http: {url: "http://127.0.0.1/healthz"}, interval: 1h}
  - {name: db, tcp: 5432, weight: 30}
  - {name: disk, file: /srv, weight: -20}
hooks: {notify: %[1]s, prepare: [%[1]s, warm], fence: %[1]s, fence_failure: proceed, timeout: 1m30s}
probe: {listen: 10.11.12.4:7610, wait_for_hook: true, only_holder: true}
`, script)},
		{"azure", `node: {name: vm1, address: 10.11.12.4}
vip: {interface: lo, addresses: [42.159.241.126], announce: false}
relay: true
probe: {listen: 10.11.12.4:761}
admin: {listen: 10.11.12.4:7610}
azure: {scheduled_events: true}
witness: {credentials_file: /nowhere/witness.key}
`},
		{"witness", fmt.Sprintf(`node: {name: vm1, address: 10.11.12.4, witness: true}
allow_two_voters: true
cluster: {expect: [10.11.12.4, 10.11.12.5, "10.11.12.6:7601"], secret_file: %s}
admin: {listen: 10.11.12.6:7610}
`, secret)},
		{"elsewhere", "node: {name: vm1, address: 10.11.12.9}\nvip: {interface: eth1, addresses: [42.159.241.126]}\n"},
	}
	var all strings.Builder // no subtests: they would run in the namespace of the machine
	for _, file := range files {
		alone := t.TempDir() // files in one directory are groups of one host
		path := filepath.Join(alone, file.name+".yaml")
		write(t, path, file.text)
		got := vipd(t, "check", "--config", path)
		got.Stdout, got.Stderr = strings.ReplaceAll(got.Stdout, alone, "$DIR"), strings.ReplaceAll(got.Stderr, alone, "$DIR")
		fmt.Fprintf(&all, "%s%sexit %d\n\n", got.Stdout, behind("! ", got.Stderr), got.Code)
	}
	text := strings.ReplaceAll(all.String(), behind("! ", noMachineID()), "") // of this machine
	testkit.Golden(t, "testdata/check.txt", strings.ReplaceAll(text, dir, "$DIR"))
}

func noMachineID() string {
	return fmt.Sprintf("vipd: %s\nhint: %s\n", preflight.ErrNoMachineID, hint.Of(preflight.ErrNoMachineID))
}

// TestCheckWarnsWhereAMachineCannotBeToldFromItsClones hides the ids of this machine.
func TestCheckWarnsWhereAMachineCannotBeToldFromItsClones(t *testing.T) {
	ownNetwork(t)
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"/etc/machine-id", "/sys/class/dmi/id/product_uuid"} {
		err := unix.Mount("/dev/null", file, "", unix.MS_BIND, "")
		if err != nil && !errors.Is(err, unix.ENOENT) { // there is nothing to hide
			t.Fatalf("hide %s: %v", file, err)
		}
	}
	ip(t, "address", "add", "10.11.12.4/32", "dev", "lo")
	path := filepath.Join(t.TempDir(), "vipd.yaml")
	write(t, path, "node: {name: vm1, address: 10.11.12.4}\nvip: {interface: lo, addresses: [42.159.241.126]}\n")
	got := vipd(t, "check", "--config", path)
	if want := noMachineID(); got.Code != 0 || got.Stderr != want {
		t.Errorf("got %+v, want exit 0 and %q", got, want)
	}
}

func TestSetupRefusesAPeerPortInUse(t *testing.T) {
	ownNetwork(t)
	ip(t, "address", "add", "10.11.12.4/32", "dev", "lo")
	other, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "10.11.12.4:7600")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	host := setupDaemon{defaults: &config.Config{File: config.DefaultFile}, client: control.NewClient(filepath.Join(t.TempDir(), "vipd.sock"), "vipd")}
	err = host.Check(t.Context(), "node: {name: vm1}\nvip: {interface: lo, addresses: [192.0.2.10]}\n", netip.MustParseAddrPort("10.11.12.4:7600"))
	if d, _ := diag.Of(err); d.Code != diag.CodeSetupPortInUse || d.Subject != "10.11.12.4:7600" {
		t.Errorf("got %v", err)
	}
}
