package config

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/health"
)

const anyHostVIP = "vip: {interface: eth0, addresses: [10.11.12.20]}\n"

func TestAFileWithoutAnIPTakesTheHostsOwn(t *testing.T) {
	const rest = anyHostVIP + `admin: {listen: 7610}
probe: {listen: "0.0.0.0:762"}
groups:
  db:
    vip: {interface: eth0, addresses: [10.11.12.21]}
    probe: {listen: ":761"}
    checks: [{name: primary, http: {url: "http://:8008/primary?at=:8008"}}]
`
	for _, test := range []struct{ node, own, want string }{
		{"", "10.11.12.5:7601", "10.11.12.5:7601 10.11.12.5:7610 10.11.12.5:761 http://10.11.12.5:8008/primary?at=:8008"},
		{"node: {address: 7602}\n", "10.11.12.5:7601", "10.11.12.5:7602 10.11.12.5:7610 10.11.12.5:761 http://10.11.12.5:8008/primary?at=:8008"},
		{"node: {address: 10.11.12.4}\n", "10.11.12.5:7601", "10.11.12.4:7600 10.11.12.4:7610 10.11.12.4:761 http://10.11.12.4:8008/primary?at=:8008"},
		{"", "[fd00::5]:7600", "[fd00::5]:7600 [fd00::5]:7610 [fd00::5]:761 http://[fd00::5]:8008/primary?at=:8008"},
	} {
		c := accepted(t, test.node+rest)
		c.CompleteAddress(netip.MustParseAddrPort(test.own))
		db := c.In("db")
		got := fmt.Sprint(db.Node.Address, db.Admin.Listen, db.Probe.Listen) + " " + db.Checks[0].Probe.(health.HTTP).URL
		if got != test.want || c.Probe.Listen.String() != "0.0.0.0:762" {
			t.Errorf("%q at %s: %s and %s, want %s", test.node, test.own, got, c.Probe.Listen, test.want)
		}
	}
}

func TestABootstrapNeedsOneEntryOfItsOwn(t *testing.T) {
	c := accepted(t, anyHostVIP+`cluster: {expect: [10.11.12.4, "10.11.12.5:7601", 10.11.12.6], secret_file: /etc/vipd/secret}`)
	with := func(ips ...string) (netip.AddrPort, *Errors) {
		own, err := c.ExpectedAddress(func(ip netip.Addr) bool { return slices.Contains(ips, ip.String()) })
		problems, _ := errors.AsType[*Errors](err)
		return own, problems
	}
	if own, problems := with("10.0.0.5", "10.11.12.5"); own.String() != "10.11.12.5:7601" || problems != nil {
		t.Errorf("one: %s, %v", own, problems)
	}
	if _, problems := with("10.0.0.5"); problems == nil || problems.Prevents() != StartingNow || problems.Problems[0].Line != 2 {
		t.Errorf("none: %v", problems)
	}
	if _, problems := with("10.11.12.4", "10.11.12.6"); problems == nil || problems.Prevents() != Starting {
		t.Errorf("several: %v", problems)
	}
}

func TestTheOwnAddressMustFitTheFile(t *testing.T) {
	for own, want := range map[string]string{"10.11.12.20:7600": "is this host's own address", "[fd00::4]:7600": "relay over IPv4"} {
		c := accepted(t, anyHostVIP+"relay: true\n")
		c.CompleteAddress(netip.MustParseAddrPort(own))
		if err := c.checkAgainst(vm1()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", own, err)
		}
	}
}

func TestAFileOfAnotherMemberIsRefusedAtEachPlace(t *testing.T) {
	own := Member{"vm2", netip.MustParseAddrPort("10.11.12.5:7600")}
	others := []Member{{"vm1", netip.MustParseAddrPort("10.11.12.4:7600")}}
	c := accepted(t, "node:\n  name: vm1\n  address: 10.11.12.4\nadmin: {listen: 7610}\nprobe: {listen: 10.11.12.4:761}\n"+anyHostVIP)
	problems, isRefused := errors.AsType[*Errors](c.RefuseOthers(own, others))
	if !isRefused {
		t.Fatal("the file is accepted")
	}
	var lines []int
	for _, p := range problems.Problems {
		lines = append(lines, p.Line)
	}
	if !slices.Equal(lines, []int{2, 3, 5}) {
		t.Errorf("lines %v: %v", lines, problems)
	}
}
