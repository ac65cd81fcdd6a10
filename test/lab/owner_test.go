//go:build integration

package lab

import (
	"errors"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/diag"
)

// TestOthersWithTheAddressAreNamed puts the address on another host, as a forgotten keepalived or
// another cluster would. Then it removes the address from the holder again and again.
func TestOthersWithTheAddressAreNamed(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	l := newTestLab(t, Config{Hosts: 2})
	vm1, vm2 := l.Hosts[0], l.Hosts[1]
	if _, err := vm1.StartVipd(VipdConfig{Binary: binary, Detect: detect}); err != nil {
		t.Fatal(err)
	}
	floating := l.Floating.String() + "/32 dev eth0"
	if err := vm2.IP("addr add " + floating); err != nil {
		t.Fatal(err)
	}
	types := func(args ...string) Result {
		r, err := vm1.Vipd(t.Context(), args...)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	refused := types("init")
	if want := hexMAC(vm2.MAC()) + " on eth0 for " + l.Floating.String(); refused.Code != 1 ||
		!strings.Contains(refused.Stderr, want) || !strings.Contains(refused.Stderr, "hint: ") {
		t.Errorf("vipd init: exit code %d, %s; want 1 and %q", refused.Code, refused.Stderr, want)
	}
	if r := types("leader"); r.Code != 3 {
		t.Errorf("a cluster was founded all the same: vipd leader: %d, %s", r.Code, r.Stdout)
	}
	if r := types("init", "--force"); r.Code != 0 {
		t.Errorf("vipd init --force: exit code %d, %s", r.Code, r.Stderr)
	}
	says := func(want string, expected bool) {
		t.Helper()
		var status Result
		if err := WaitFor(long, func() (bool, error) {
			status = types("status")
			return strings.Contains(status.Stdout, want) == expected, nil
		}); err != nil {
			t.Errorf("the status says %q: %t, want %t:\n%s", want, !expected, expected, status.Stdout)
		}
	}
	says("ANOTHER HOST ANSWERS", true)
	if err := vm2.IP("addr del " + floating); err != nil {
		t.Fatal(err)
	}
	says("ANOTHER HOST ANSWERS", false)
	for range 3 {
		if err := WaitFor(long, func() (bool, error) { return vm1.IP("addr del "+floating) == nil, nil }); err != nil {
			t.Fatal(err)
		}
	}
	says("SOMETHING ELSE ON THIS HOST CHANGES THE VIPS", true)
}

func TestVIPOfAnotherMachineIsWithheldAlone(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 2})
	vm1, rival, taken := l.Hosts[0], l.Hosts[1], FurtherAddress(0).String()
	d, err := vm1.StartVipd(VipdConfig{Binary: vipdOf(t), Detect: detect, Further: 1})
	if err != nil {
		t.Fatal(err)
	}
	expect := func(bound, warned bool) {
		t.Helper()
		var addresses string
		var status Result
		if WaitFor(long, func() (_ bool, err error) {
			if addresses, err = vm1.Run(t.Context(), "ip", "-o", "address"); err == nil {
				status, err = vm1.Vipd(t.Context(), "status", "-o", "json")
			}
			return strings.Contains(addresses, l.Floating.String()+"/") && strings.Contains(addresses, taken+"/") == bound &&
				strings.Contains(status.Stdout, string(diag.VIPServedElsewhere)) == warned, err
		}) != nil {
			t.Fatalf("want %s bound %t, and a warning %t:\n%s\n%s", taken, bound, warned, addresses, d.Log())
		}
	}
	if _, err := vm1.orders(t.Context(), "init"); err != nil {
		t.Fatal(err)
	}
	expect(true, false)
	if err := errors.Join(d.Stop(), rival.IP("addr add "+taken+"/32 dev eth0"), d.Restart()); err != nil {
		t.Fatal(err)
	}
	expect(false, true)
	if err := rival.IP("addr del " + taken + "/32 dev eth0"); err != nil {
		t.Fatal(err)
	}
	expect(true, false)
}
