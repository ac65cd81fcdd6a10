//go:build integration

package lab

import (
	"strings"
	"testing"
	"time"
)

// While the kernel removes thousands of links, no program can change or read links and addresses.
// The holder keeps the address, even for longer than detect, and still answers status requests.
//
// The fault hits the whole machine, so this test is not parallel.
func TestAHolderDoesNotWaitForAKernelThatIsBusyWithLinks(t *testing.T) {
	binary := vipdOf(t)
	l := newTestLab(t, Config{})
	prober := startProber(t, l)
	daemons := map[*Host]*Daemon{}
	for _, h := range l.Hosts {
		// A VIP on lo counts as routed, so the holder renews it every second and meets the busy kernel.
		d, err := h.StartVipd(VipdConfig{
			Binary: binary, Detect: detect, Interface: "lo",
			More: "checks: [{name: link, link: eth0, interval: 200ms, timeout: 3s, fall: 1}]",
		})
		if err != nil {
			t.Fatal(err)
		}
		daemons[h] = d
	}
	if err := l.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allVote(t, l)
	holder, err := prober.Whole(t.Context(), steady, l.Agreed)
	if err != nil {
		t.Fatal(err)
	}
	changes, err := holder.StartService(Service{Name: "monitor", Start: []string{"ip", "monitor", "address"}})
	if err != nil {
		t.Fatal(err)
	}
	renewed := func() int { return strings.Count(changes.Log(), l.Floating.String()) }
	awaitRenewal := func(times int) {
		t.Helper()
		if err := WaitFor(long, func() (bool, error) { return renewed() >= times, nil }); err != nil {
			t.Fatalf("the address is not renewed: %v; the log of vipd:\n%s", err, daemons[holder].Log())
		}
	}
	awaitRenewal(1)

	from := prober.Now()
	release, err := l.HoldLinks()
	if err != nil {
		t.Fatal(err)
	}
	asked, failure := holder.Vipd(t.Context(), "status")
	time.Sleep(detect) // until the monitor has told of the last renewal before
	before := renewed()
	time.Sleep(2 * detect)
	if now := renewed(); now != before {
		t.Errorf("the address was renewed %d times: the kernel was not busy", now-before)
	}
	release()
	if failure != nil || !strings.Contains(asked.Stdout, holder.Name+" (this host) holds") {
		t.Errorf("the status meanwhile: %v\n%s%s", failure, asked.Stdout, asked.Stderr)
	}
	awaitRenewal(before + 3)
	if log := daemons[holder].Log(); strings.Contains(log, "lease lost") || strings.Contains(log, `"healthy": false`) || len(daemons[holder].Starts()) != 1 {
		t.Errorf("the log of vipd:\n%s", log)
	}
	if now, err := l.Agreed(t.Context()); err != nil || now != holder {
		t.Errorf("%s holds, %v; want %s", now, err, holder)
	}
	t.Log(prober.Timeline(from).Summary())
}
