//go:build integration

package lab

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// oneFile is the configuration of all hosts, apart from what the hosts of a lab cannot share.
const oneFile = "detect: 1s\nvip: {interface: eth0, addresses: [10.11.12.20]}\n"

// fileOf returns a file for h with these keys of node, and further lines.
func fileOf(h *Host, node, lines string) string {
	return fmt.Sprintf("node: {%s}\ndata_dir: %[2]s/vipd\nsocket: %[2]s/vipd.sock\n%s%s\n", node, h.Dir, oneFile, lines)
}

// serveUnaddressed starts the daemons with files that have no IP of a host.
func serveUnaddressed(t *testing.T, l *Lab, lines string) map[*Host]*Daemon {
	t.Helper()
	daemons := make(map[*Host]*Daemon)
	for _, h := range l.Hosts {
		daemons[h] = started(t, h, func() (*Daemon, error) {
			return h.serve(VipdConfig{Binary: vipdOf(t)}, fileOf(h, "name: "+h.Name, lines))
		})
	}
	return daemons
}

// wantVipd runs a command, and requires its exit code and a part of what it prints.
func wantVipd(t *testing.T, h *Host, code int, text string, args ...string) Result {
	t.Helper()
	r, err := h.Vipd(t.Context(), args...)
	if err != nil || r.Code != code || !strings.Contains(r.Stdout+r.Stderr, text) {
		t.Fatalf("%s# vipd %s: %+v, %v; want the code %d and %q", h, args, r, err, code, text)
	}
	return r
}

// joinAll runs the command that `vipd init` has printed on all hosts but the first.
func joinAll(t *testing.T, l *Lab, founded Result) {
	t.Helper()
	for _, h := range l.Hosts[1:] {
		wantVipd(t, h, 0, "joined", strings.Fields(founded.Stdout)[1:5]...)
	}
	allVote(t, l)
}

// wantOwn requires that a running host has its name and an IP, and serves its metrics there.
func wantOwn(t *testing.T, h *Host, ip string) {
	t.Helper()
	s, err := h.Status(t.Context())
	if err != nil || s.Node.Name != h.Name || s.Node.Address != ip+":7600" {
		t.Fatalf("%s is %s at %s, want %s: %v", h, s.Node.Name, s.Node.Address, ip, err)
	}
	if sockets, err := h.Run(t.Context(), "ss", "-Hltn"); !strings.Contains(sockets, ip+":7610") {
		t.Fatalf("%s does not listen on %s:7610: %v\n%s", h, ip, err, sockets)
	}
}

func TestHostsKeepTheAddressesThatTheyHaveEnteredWith(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{})
	second := func(h *Host) string { return fmt.Sprintf("10.0.0.%d", slices.Index(l.Hosts, h)+1) }
	for _, h := range l.Hosts { // a network of the peers, beside that of the VIP
		if err := h.IP("address add " + second(h) + "/24 dev eth0"); err != nil {
			t.Fatal(err)
		}
	}
	daemons := serveUnaddressed(t, l, "admin: {listen: 7610}")
	first := l.Hosts[0]
	wantVipd(t, first, 2, "does not have that IP", "init", "--address", "10.0.0.9")
	joinAll(t, l, wantVipd(t, first, 0, "vipd join 10.0.0.1 ", "init", "--address", "10.0.0.1"))
	for _, h := range l.Hosts {
		wantOwn(t, h, second(h))
		wantVipd(t, h, 0, second(h)+":7600", "check")
	}
	wantVipd(t, first, 0, "", "reload", "--all")
	wantVipd(t, first, 0, "was restarted", "restart")
	wantOwn(t, first, second(first))

	last := l.Hosts[2]
	if err := daemons[last].Stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := last.Run(t.Context(), "rm", last.Dir+"/vipd/address"); err != nil { // as on a member of an earlier release
		t.Fatal(err)
	}
	wantVipd(t, last, 0, second(last)+":7600", "check")
	started(t, last, func() (*Daemon, error) { return daemons[last], daemons[last].Restart() })
	wantOwn(t, last, second(last))
}

func TestAnotherMembersFileIsRefusedButKeepsNoHostDown(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{})
	daemons := serveUnaddressed(t, l, "admin: {listen: 7610}")
	first := l.Hosts[0]
	copier := l.Hosts[1]
	write := func(node, lines string) {
		t.Helper()
		if _, err := copier.WriteFile("vipd.yaml", fileOf(copier, node, lines), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := copier.Run(t.Context(), "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind"); err != nil {
		t.Fatal(err)
	}
	own := "name: " + copier.Name
	foreignAdmin := fmt.Sprintf("admin: {listen: %s:7610}\n", first.Address)
	foreignProbe := fmt.Sprintf("probe: {listen: %s:761}\n", first.Address)
	founded := wantVipd(t, first, 0, "", "init")
	write(own, foreignAdmin)
	wantVipd(t, copier, 2, "write only the port", strings.Fields(founded.Stdout)[1:5]...)
	write(own, "admin: {listen: 7610}")
	joinAll(t, l, founded)

	for _, test := range []struct{ node, lines, remedy string }{
		{own, foreignAdmin, "write only the port, 7610"},
		{own, foreignProbe, "write only the port, 761,"},
		{own + ", address: " + first.Address.String(), "", "remove the IP"},
		{"name: " + first.Name, "", "this host is " + copier.Name},
	} {
		write(test.node, test.lines)
		for _, command := range []string{"check", "reload", "restart"} {
			wantVipd(t, copier, 2, test.remedy, command)
		}
		wantVipd(t, first, 2, test.remedy, "reload", "--all")
	}

	write("name: "+first.Name, foreignAdmin+foreignProbe)
	if err := daemons[copier].Stop(); err != nil {
		t.Fatal(err)
	}
	started(t, copier, func() (*Daemon, error) { return daemons[copier], daemons[copier].Restart() })
	allVote(t, l)
	wantOwn(t, copier, copier.Address.String())
}

func TestABootstrapTakesEachAddressFromTheList(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{})
	secret, err := l.Hosts[0].WriteFile("secret", strings.Repeat("5ec2e7", 12), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	for i, h := range l.Hosts {
		if err := h.IP(fmt.Sprintf("address add 10.0.0.%d/24 dev eth0", i+1)); err != nil {
			t.Fatal(err)
		}
	}
	serveUnaddressed(t, l, "admin: {listen: 7610}\ncluster: {expect: [10.0.0.1, 10.0.0.2, 10.0.0.3], secret_file: "+secret+"}")
	allVote(t, l)
	wantOwn(t, l.Hosts[2], "10.0.0.3")
}
