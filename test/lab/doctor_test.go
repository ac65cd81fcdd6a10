//go:build integration

package lab

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestTheDoctorSeesWhatIsWrongBetweenTheHosts examines a host of a healthy cluster, and then again
// when the network and the firewalls have several faults. A lost lease does no harm here, so detect
// is short: the hosts join the sooner.
func TestTheDoctorSeesWhatIsWrongBetweenTheHosts(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	l := newTestLab(t, Config{})
	for _, h := range l.Hosts {
		if _, err := h.StartVipd(VipdConfig{Binary: binary, Detect: 500 * time.Millisecond}); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allVote(t, l)
	vm1, vm2, vm3 := l.Hosts[0], l.Hosts[1], l.Hosts[2]
	finds(t, vm1)

	repair, err := l.Impair(Paths([]*Host{vm1}, []*Host{vm3}), Impairment{Delay: 50 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer repair()
	const closed = `table inet filter {
	chain input {
		type filter hook input priority 0; policy drop
		ct state established,related accept
		iifname lo accept
		meta l4proto icmp accept
	}
}`
	for _, h := range []*Host{vm1, vm2} {
		file, err := h.WriteFile("closed.nft", closed, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := h.Run(t.Context(), "nft", "-f", file); err != nil {
			t.Fatal(err)
		}
	}
	finds(t, vm1, "ports: vm2 does not accept connections on 10.11.12.5:7600: i/o timeout",
		"firewall: the firewall of this host drops TCP packets to port 7600", "heartbeats: high round-trip time: vm3 ")
}

// finds waits until `vipd doctor` finds exactly these things: on a busy machine it may find more at
// first. The clock is that of the machine, and warnings of the daemon depend on when it looks.
func finds(t *testing.T, h *Host, want ...string) {
	t.Helper()
	var found []string
	err := WaitFor(long, func() (bool, error) {
		r, err := h.Vipd(t.Context(), "doctor", "-o", "json")
		if err != nil {
			return false, err
		}
		var report struct {
			Findings []struct{ Check, What string }
		}
		if err := json.Unmarshal([]byte(r.Stdout), &report); err != nil {
			return false, fmt.Errorf("%w: %s%s", err, r.Stdout, r.Stderr)
		}
		if (r.Code == 1) != (len(report.Findings) > 0) {
			return false, fmt.Errorf("exit code %d with %d findings", r.Code, len(report.Findings))
		}
		found = nil
		for _, f := range report.Findings {
			if f.Check != "clock" && (f.Check != "daemon" || len(want) == 0) {
				found = append(found, f.Check+": "+f.What)
			}
		}
		return slices.EqualFunc(found, want, strings.HasPrefix), nil
	})
	if err != nil {
		t.Fatalf("%v; found:\n%s\nwant:\n%s", err, strings.Join(found, "\n"), strings.Join(want, "\n"))
	}
}
