//go:build integration

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/keepalived/cutover"
	"github.com/vipd/vipd/internal/setup"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// `make verify STAGES=acceptance STEPS=^cutover` runs the whole command, with keepalived and systemd.
func TestTrialLeavesTheVIPToItsOwnerUntilItEnds(t *testing.T) {
	tier.CI(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	file := theHost(t)
	cfg, err := config.Load(file)
	must(err)
	address := cfg.VIP.Addresses[0].Prefix.String()
	bound := func() string {
		out, err := exec.CommandContext(t.Context(), "ip", "-o", "address", "show", "to", address).Output()
		must(err)
		return string(out)
	}
	ip(t, "address", "add", address, "dev", "lo")
	foreign := bound()
	c := newCutoverDaemon(&cobra.Command{}, cfg)
	must(c.plan.Trial.Begin())
	d := start(t, file, nil)
	d.answers("status")
	must(c.Enter(t.Context()))
	if status := d.answers("status"); !strings.Contains(status, string(diag.CodeCutoverUnfinished)) || bound() != foreign {
		t.Errorf("in the trial: %s\n%s", bound(), status)
	}
	must(c.plan.Trial.End())
	must(c.TakeOver(t.Context()))
	if own := bound(); own == "" || strings.Contains(own, "forever") {
		t.Errorf("after the trial: %q", own)
	}
}

func cutoverOf(t *testing.T, file string) *cutoverDaemon {
	t.Helper()
	cfg, err := config.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	return newCutoverDaemon(&cobra.Command{}, cfg)
}

// twoHosts returns the files of two daemons that can share a network namespace.
func twoHosts(t *testing.T) (vm1, vm2 string) {
	t.Helper()
	ownNetwork(t)
	const text = "node: {name: vm%d, address: %s}\nvip: {addresses: none}\nhooks: {notify: /bin/true}\n"
	return configured(t, "10.11.12.4", fmt.Sprintf(text, 1, "10.11.12.4")), configured(t, "10.11.12.5",
		fmt.Sprintf(text, 2, "10.11.12.5"))
}

func TestCutoverTestsThePeerPortInBothDirections(t *testing.T) {
	tier.CI(t)
	vm1, vm2 := twoHosts(t)
	master := cutoverOf(t, vm1)
	backup := start(t, vm2, nil)
	backup.answers("status")
	ready := cutover.Answer{Name: "vm2", Detect: 2 * time.Second}
	if a, err := master.Ask(t.Context(), "10.11.12.5"); err != nil || a != ready {
		t.Errorf("with open ports: %+v, %v", a, err)
	}
	if _, err := master.Ask(t.Context(), "10.11.12.4"); err == nil {
		t.Error("the master passes for its own backup")
	}
	const firewall = "add table inet f; add chain inet f in { type filter hook input priority 0; }; " +
		"add rule inet f in ip daddr 10.11.12.4 tcp dport 7600 ct state new drop"
	if out, err := exec.Command("nft", firewall).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := cutoverOf(t, vm2).plan.Trial.Begin(); err != nil {
		t.Fatal(err)
	}
	if a, err := master.Ask(t.Context(), "10.11.12.5"); err != nil || a.CallBackFailure == "" || !a.Unfinished {
		t.Errorf("with the master's port closed, in the backup's trial: %+v, %v", a, err)
	}
}

func TestRollbackPausesTheOtherMembersOrNeedsThemRemoved(t *testing.T) {
	tier.CI(t)
	vm1, vm2 := twoHosts(t)
	first, second := start(t, vm1, nil), start(t, vm2, nil)
	first.answers("init")
	second.answers("join", "10.11.12.4", "--token", strings.TrimSpace(first.answers("token", "create")))
	first.answers("pair", "confirm") // returns once the pair is complete
	holder, standby := cutoverOf(t, vm1), cutoverOf(t, vm2)
	testkit.Eventually(t, "both know the holder", func() bool {
		return holder.Holder(t.Context()).Self && standby.Holder(t.Context()).Other == "vm1"
	})
	err := holder.PauseOthers(t.Context())
	if s, failure := control.GetStatus.Call(t.Context(), standby.client); errors.Join(err, failure) != nil || !s.Node.Paused {
		t.Errorf("paused %t: %v, %v", s.Node.Paused, err, failure)
	}
	second.answers("resume")
	testkit.Eventually(t, "the holder knows that", func() bool {
		return !strings.Contains(first.answers("status"), "paused")
	})
	second.signal(syscall.SIGTERM)
	second.cmd.Wait()
	if err := holder.PauseOthers(t.Context()); !strings.Contains(hint.Of(err), "`vipd remove vm2") {
		t.Fatalf("with vm2 stopped: %s", hint.Text(err))
	}
	first.answers("remove", "vm2")
	if err := holder.PauseOthers(t.Context()); err != nil {
		t.Errorf("without vm2: %v", err)
	}
}

func TestSurveyFindsAHolderThatSendsNoAdverts(t *testing.T) {
	tier.CI(t)
	ownNetwork(t)
	other := exec.Command("sleep", "60")
	other.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := other.Start(); err != nil {
		t.Fatal(err)
	}
	defer other.Wait()
	defer other.Process.Signal(os.Kill)
	pid := strconv.Itoa(other.Process.Pid)
	ip(t, "link", "add", "eth0", "up", "type", "veth", "peer", "name", "eth0", "netns", pid)
	const hold = "ip link set eth0 up; ip address add 10.11.12.20/24 dev eth0"
	if out, err := exec.Command("nsenter", "-n", "-t", pid, "sh", "-c", hold).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for vip, want := range map[string]setup.Sighting{
		"interface: eth0, addresses: [10.11.12.20]": setup.Taken,
		"interface: eth0, addresses: [10.11.12.21]": setup.Vacant,
		"interface: lo, addresses: [10.11.12.20]":   setup.Unknown,
	} {
		file := t.TempDir() + "/vipd.yaml"
		write(t, file, "node: {name: vm2, address: 10.11.12.5}\ndetect: 200ms\nvip: {"+vip+"}\n")
		if got, err := cutoverOf(t, file).Survey(t.Context(), ""); err != nil || got.Sighting != want {
			t.Errorf("%s: %+v, %v; want %d", vip, got, err, want)
		}
	}
}

func TestCutoverFailureKeepsTheLinesOfAConfigurationError(t *testing.T) {
	_, invalid := config.Vet("vipd.yaml", strings.NewReader("node: {address: nowhere}\n"))
	got, code := errorText(cutoverFailure(setup.Outcome{}, invalid))
	if got != invalid.Error()+"\n" || code != control.CodeUsage {
		t.Errorf("exit code %d:\n%s", code, got)
	}
}
