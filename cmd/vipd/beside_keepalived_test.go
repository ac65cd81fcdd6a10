//go:build integration

package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// runKeepalived starts one that takes 10.11.12.20 on eth0, and returns how to stop it.
func runKeepalived(t *testing.T) (stop func()) {
	t.Helper()
	dir := t.TempDir()
	write(t, dir+"/conf", "vrrp_instance A {\ninterface eth0\nvirtual_router_id 7\nversion 3\nadvert_int 0.3\nvirtual_ipaddress { 10.11.12.20/24 }\n}\n")
	cmd := exec.Command("keepalived", "-nGP", "-f", dir+"/conf", "-p", dir+"/keepalived.pid", "-r", dir+"/vrrp.pid")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func() {
		cmd.Process.Signal(syscall.SIGTERM)
		cmd.Wait()
	}
	t.Cleanup(stop)
	return stop
}

func TestDaemonGivesWayToKeepalivedUnlessItIsAMember(t *testing.T) {
	tier.CI(t)
	ownNetwork(t)
	ip(t, "link", "add", "eth0", "up", "type", "veth", "peer", "name", "eth1")
	ip(t, "link", "set", "eth1", "up")
	ip(t, "address", "add", "10.11.12.3/24", "dev", "eth0")
	calls := t.TempDir() + "/calls"
	file := configured(t, "10.11.12.4", fmt.Sprintf(`node: {name: vm1, address: 10.11.12.4}
vip: {interface: eth0, addresses: [10.11.12.20]}
hooks: {notify: [/bin/sh, -c, 'echo $3 >>$0', %s]}
`, calls))
	output := func(argv ...string) string {
		out, _ := exec.Command(argv[0], argv[1:]...).CombinedOutput()
		return string(out)
	}
	keepalivedServes := func() bool {
		return strings.Contains(output("ip", "address"), "10.11.12.20/24") && output("tc", "filter", "show", "dev", "eth0", "ingress") == ""
	}
	hooksAre := func(want string) func() bool {
		return func() bool {
			got, _ := os.ReadFile(calls)
			return string(got) == want
		}
	}

	stop := runKeepalived(t)
	testkit.Eventually(t, "keepalived serves", keepalivedServes)
	vipd(t, "close", "--config", file)
	d := start(t, file, nil)
	waits := func() bool { return strings.Contains(d.answers("status"), "`vipd cutover") }
	if !waits() || !keepalivedServes() || !hooksAre("")() {
		t.Fatalf("started beside keepalived:\n%s%s", d.answers("status"), output("ip", "address"))
	}
	if got := vipd(t, "init", "--config", file); got.Code == 0 || !strings.Contains(got.Stderr, "`vipd cutover") {
		t.Errorf("init: %+v", got)
	}

	stop()
	testkit.Eventually(t, "the daemon begins without keepalived", hooksAre("BACKUP\n"))
	stop = runKeepalived(t)
	testkit.Eventually(t, "the daemon gives way", waits)
	testkit.Eventually(t, "keepalived serves again", keepalivedServes)
	if !hooksAre("BACKUP\n")() {
		t.Errorf("hooks: %q", testkit.Read(t, calls))
	}

	stop()
	d.answers("init")
	runKeepalived(t)
	warns := func() bool {
		return strings.Contains(d.answers("status", "-o", "json"), string(diag.CodeKeepalivedRuns))
	}
	testkit.Eventually(t, "the member warns", warns)
	d.signal(syscall.SIGTERM)
	d.cmd.Wait()
	d = start(t, file, nil)
	testkit.Eventually(t, "the member warns after a new start", warns)
}
