//go:build integration

package cutover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
	"github.com/vipd/vipd/vip/route"
)

// The tests run real keepalived processes. Each has its own network namespace, so it can find no others.

func ownLink(t *testing.T) {
	t.Helper()
	testkit.OwnNetwork(t)
	testkit.IP(t, "link", "add", "eth0", "type", "veth", "peer", "name", "eth1")
	for i, link := range []string{"eth0", "eth1"} {
		testkit.IP(t, "address", "add", fmt.Sprintf("10.11.12.%d/24", 4+i), "dev", link)
		testkit.IP(t, "link", "set", link, "up")
	}
	for _, setting := range []string{"all/accept_local=1", "all/rp_filter=0", "eth1/rp_filter=0"} { // eth1 hears eth0
		name, value, _ := strings.Cut(setting, "=")
		must(t, os.WriteFile("/proc/sys/net/ipv4/conf/"+name, []byte(value), 0o600))
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startKeepalived returns its directory. lines are those of its instance, and wrapper is a command that runs it.
func startKeepalived(t *testing.T, id int, lines string, wrapper ...string) (dir string, cmd *exec.Cmd) {
	t.Helper()
	dir = t.TempDir()
	text := fmt.Sprintf(`global_defs {
	process_names
	process_name renamed
	vrrp_version 3
	nftables
}
vrrp_instance VI_1 {
	interface eth0
	virtual_router_id %d
	advert_int 0.05
	virtual_ipaddress {
		10.11.12.%[1]d/32
	}
	%s
}
`, id, lines)
	must(t, os.WriteFile(filepath.Join(dir, "keepalived.conf"), []byte(text), 0o600))
	argv := slices.Concat(wrapper,
		[]string{"keepalived", "-nGP", "-f", "keepalived.conf", "-p", dir + "/keepalived.pid", "-r", dir + "/vrrp.pid"})
	cmd = exec.Command(argv[0], argv[1:]...)
	cmd.Dir = dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(t, cmd.Start())
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
	})
	testkit.Eventually(t, "keepalived has started", func() bool { return testkit.Exists(dir + "/vrrp.pid") })
	return dir, cmd
}

func isBound(id int) bool {
	all, _ := net.InterfaceAddrs()
	return strings.Contains(fmt.Sprint(all), fmt.Sprintf("10.11.12.%d/", id))
}

func TestKillEndsOnlyTheKeepalivedOfTheVIPs(t *testing.T) {
	tier.CI(t)
	ownLink(t)
	_, elsewhere := startKeepalived(t, 20, "", "unshare", "--net", "sh", "-c", `ip link add eth0 type veth; exec "$@"`,
		"sh")
	_, neighbour := startKeepalived(t, 21, "")
	scripts := t.TempDir()
	notify := filepath.Join(scripts, "keepalived") // so that its processes have that name
	must(t, os.WriteFile(notify, []byte(`#!/bin/sh
cd ${0%/*}; echo $3 >>calls
[ $3 = MASTER ] || exit 0
( (sleep 60; :) & echo $! >new; mv new service.pid )
exec sleep 61
`), 0o700))
	dir, ours := startKeepalived(t, 20, "notify "+notify+" root")
	testkit.Eventually(t, "the service runs", func() bool { return testkit.Exists(scripts + "/service.pid") })
	service, _ := readProcess(testkit.PID(t, scripts+"/service.pid"))
	t.Cleanup(func() { syscall.Kill(-service.group, syscall.SIGKILL) })
	calls := testkit.Read(t, scripts+"/calls")

	k, err := Find(addresses("10.11.12.20"), defaultFile)
	must(t, err)
	wantProcesses := []int{testkit.PID(t, dir+"/vrrp.pid"), ours.Process.Pid}
	if !slices.Equal(k.Processes(), wantProcesses) || k.File != dir+"/keepalived.conf" || !k.VRRP || len(k.Scripts) != 1 {
		t.Fatalf("found %+v, want the processes %v", k, wantProcesses)
	}
	refusal := errors.New("refused")
	if err := k.Kill(func() error { return refusal }); !errors.Is(err, refusal) {
		t.Fatal(err)
	}
	awaitAdvert(t, "10.11.12.20")
	must(t, errors.Join(k.Kill(func() error { return nil }), k.RemovePIDFiles(dir)))

	left, err := Find(addresses("10.11.12.20"), defaultFile)
	if err != nil || left.PID != 0 || !isBound(20) || testkit.Read(t, scripts+"/calls") != calls ||
		testkit.Exists(dir+"/vrrp.pid") {
		t.Errorf("left: %+v, %v; bound %t; calls %q", left, err, isBound(20), testkit.Read(t, scripts+"/calls"))
	}
	for name, pid := range map[string]int{
		"the service": service.pid, "the neighbour": neighbour.Process.Pid, "the other namespace's": elsewhere.Process.Pid,
	} {
		if !isRunning(pid) {
			t.Errorf("%s has ended", name)
		}
	}
	awaitAdvert(t, "10.11.12.21")
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	heard, err := HearAdvert(ctx, addresses("10.11.12.20"), "")
	must(t, err)
	select {
	case <-heard:
		t.Error("the neighbour's advert counts for another VIP")
	case <-ctx.Done():
	}
}

func awaitAdvert(t *testing.T, vip string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	heard, err := HearAdvert(ctx, addresses(vip), "")
	must(t, err)
	select {
	case <-heard:
	case <-ctx.Done():
		t.Fatalf("no advert for %s", vip)
	}
}

func TestFindRefusesAKeepalivedInAContainerOnThisNetwork(t *testing.T) {
	tier.CI(t)
	ownLink(t)
	startKeepalived(t, 20, "", "unshare", "--pid", "--fork", "--kill-child")
	if k, err := Find(addresses("10.11.12.20"), defaultFile); err == nil || k.PID != 0 {
		t.Errorf("for its VIP: %+v, %v", k, err)
	}
	if k, err := Find(addresses("10.11.12.21"), defaultFile); err != nil || k.PID != 0 {
		t.Errorf("for another VIP: %+v, %v", k, err)
	}
}

func TestTableOfAKilledKeepalivedIsRemoved(t *testing.T) {
	tier.CI(t)
	ownLink(t)
	tables := func() string {
		out, err := exec.Command("nft", "list", "tables").CombinedOutput()
		must(t, err)
		return string(out)
	}
	startKeepalived(t, 20, "no_accept")
	testkit.Eventually(t, "keepalived is the master", func() bool { return isBound(20) && tables() != "" })
	const operators = "table ip6 keepalived\n"
	must(t, exec.Command("nft", "add "+operators).Run())
	k, err := Find(addresses("10.11.12.20"), defaultFile)
	must(t, err)
	spoke := SpeaksVRRP()
	must(t, k.Kill(func() error { return nil }))
	removed, err := route.RemoveKeepalivedTable(Origin{File: k.File}.Conf().Table())
	if !removed || err != nil || tables() != operators || !spoke || SpeaksVRRP() {
		t.Errorf("removed %t, %v; VRRP before %t, after %t; left:\n%s", removed, err, spoke, SpeaksVRRP(), tables())
	}
}

func TestListenersAreOneForEachServiceThatCanEndWithKeepalived(t *testing.T) {
	tier.CI(t)
	ownLink(t)
	stranger, err := net.ListenPacket("udp4", ":1058") // as of a DNS forwarder's query
	must(t, err)
	defer stranger.Close()
	// The script passes these sockets on to two services, the second of which has a child.
	var files []*os.File
	for _, address := range []string{":1059", ":53", ":5060", ":1060"} {
		conn, err := net.ListenPacket("udp4", address)
		must(t, err)
		file, err := conn.(*net.UDPConn).File()
		must(t, errors.Join(err, conn.Close()))
		files = append(files, file)
	}
	const script = `sleep 60 5<&- 6<&- & exec 3<&- 4<&-
(sleep 60 5<&- & exec sleep 60 6<&-) & exec sleep 61 5<&- 6<&-`
	parent := exec.Command("sh", "-c", script) // in place of keepalived
	parent.ExtraFiles = files
	parent.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(t, parent.Start())
	defer syscall.Kill(-parent.Process.Pid, syscall.SIGKILL)
	for _, file := range files {
		file.Close()
	}
	k := Keepalived{PID: parent.Process.Pid}
	are := func(ports ...string) func() bool {
		return func() bool {
			got, err := Listeners(addresses("10.11.12.5"), k)
			must(t, err)
			return slices.EqualFunc(got, ports, func(name, port string) bool { return name == "0.0.0.0:"+port+" (UDP)" })
		}
	}
	testkit.Eventually(t, "the main sockets are watched", are("5060", "53"))
	must(t, parent.Process.Kill())
	parent.Wait()
	testkit.Eventually(t, "the services are found without their parent", are("1058", "1059", "1060", "5060", "53"))
}

func TestManagesIsTrueOnlyOfAKeepalivedForTheSameVIPsOnThisHost(t *testing.T) {
	tier.CI(t)
	ownLink(t)
	manages := func(id int) bool {
		return Manages(addresses(fmt.Sprint("10.11.12.", id)), func() bool { return id == 23 })
	}
	startKeepalived(t, 22, "", "unshare", "--net", "sh", "-c", `ip link add eth0 type veth; exec "$@"`, "sh")
	dir, _ := startKeepalived(t, 20, "unicast_peer {\n10.11.12.21\n}")
	testkit.Eventually(t, "keepalived is the master", func() bool { return isBound(20) })
	for id, want := range map[int]bool{20: true, 21: false, 22: false, 23: false} {
		if got := manages(id); got != want {
			t.Errorf("10.11.12.%d: %t", id, got)
		}
	}
	must(t, os.Remove(dir+"/keepalived.conf"))
	if !manages(23) || manages(21) {
		t.Error("without its file, the bound VIP does not decide")
	}
}

func TestStopHookIsFoundUntilItEnds(t *testing.T) {
	ownLink(t)
	hook := exec.Command("sleep", "60")
	hook.Env = []string{"VIPD_STATE=STOP"}
	hook.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(t, hook.Start())
	running := CheckStopHooksEnded()
	must(t, hook.Process.Kill())
	hook.Wait()
	if ended := CheckStopHooksEnded(); running == nil || ended != nil {
		t.Errorf("while it runs: %v; afterwards: %v", running, ended)
	}
}
