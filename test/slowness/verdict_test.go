package main

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/testkit"
)

// seen makes an experience from pairs of who answers and for how many milliseconds, as in "a 1000, - 500, ab 20".
// The holder is a. The event is at 1 s, and the condition ends at 12 s.
func seen(t *testing.T, text string) experience {
	t.Helper()
	line := lab.Timeline{Hosts: []string{"a", "b"}, Interval: probeInterval}
	for part := range strings.SplitSeq(text, ", ") {
		who, length, _ := strings.Cut(part, " ")
		ms, err := strconv.Atoi(length)
		if err != nil {
			t.Fatal(err)
		}
		tick := lab.Tick{Answered: map[string]lab.Answers{"a": 1, "b": 2, "ab": 3}[who]}
		if who == "unsent" {
			tick.Sent = -1
		}
		line.Ticks = append(line.Ticks, slices.Repeat([]lab.Tick{tick}, ms/int(probeInterval.Milliseconds()))...)
	}
	return experienceOf(line, "a", time.Second, 12*time.Second)
}

func TestVerdictFollowsWhatTheClientSaw(t *testing.T) {
	const (
		calm     = "a 15000"
		failover = "a 1000, - 500, b 13500"
		handover = "a 1000, - 100, b 13900"
		split    = "a 1000, ab 500, a 13500"
	)
	all := cells(0)
	for _, test := range []struct {
		cell, vipd, keepalived string
		want                   verdict
	}{
		{"three/slow-disk/all/none", calm, calm, equal},
		{"three/slow-disk/all/none", "unsent 200, a 14600, unsent 200", calm, equal},
		{"three/slow-disk/all/command", "a 1000, - 200, a 13800", calm, lost},
		{"three/slow-disk/holder/command", failover, calm, lost},
		{"three/stalled-disk/holder/command", failover, calm, slower},
		{"three/stalled-disk/standbys/command", failover, calm, lost},
		{"three/slow-disk/all/crash", "a 1000, - 7700, b 6300", failover, slower},
		{"three/slow-disk/all/crash", "a 1000, - 8500, b 5500", failover, lost},
		{"three/slow-disk/all/crash", "a 1000, - 2000, b 2000, - 500, b 9500", failover, lost},
		{"three/slow-disk/all/switchover", calm, handover, lost},
		{"three/stalled-disk/all/switchover", calm, handover, equal},
		{"three/stalled-disk/all/switchover", "a 1000, - 11000, a 3000", handover, lost},
		{"three/stalled-disk/standbys/crash", "a 1000, - 11500, b 2500", failover, waits},
		{"three/stalled-disk/standbys/crash", "a 1000, - 13000, b 1000", failover, lost},
		{"three/stalled-disk/holder/crash", "a 1000, - 11500, b 2500", failover, lost},
		{"three/memory/all/none", "a 14960, - 40", calm, lost},
		{"three/busy-link/all/none", split, split, lost},
		{"pair/busy-link/all/none", split, split, equal},
		{"pair/busy-link/all/none", split, calm, lost},
		{"three/memory/all/crash", failover, "a 1000, - 14000", broken},
		{"three/read-only-disk/standby/shutdown", calm, calm, equal},
		{"three/read-only-disk/standby/shutdown", "a 1000, - 200, a 13800", calm, lost},
		{"three/failing-disk/holder/command", failover, calm, slower},
		{"three/failing-disk/all/command", failover, calm, lost},
		{"three/failing-disk/standby/switchover", calm, handover, lost},
		{"pair/failing-disk/standby/switchover", calm, handover, equal},
		{"three/stalled-disk/standby/switchover", "a 1000, - 1500, b 12500", handover, lost},
		{"three/stalled-disk/standby/crash", "a 1000, - 11500, b 2500", failover, waits},
		{"three/full-disk/all/crash", "a 1000, - 11500, b 2500", failover, lost},
		{"three/full-disk/all/restarts", "a 1000, - 200, a 13800", calm, lost},
		{"three/flush-600ms/all/transfer", "a 1000, - 40, b 13960", handover, equal},
		{"three/flush-600ms/all/transfer", "a 1000, - 60, b 13940", handover, lost},
		{"three/flush-600ms/all/pause", "a 1000, - 40, b 1000, - 40, b 12920", handover, lost},
		{"three/flush-5ms/all/stop", calm, handover, lost},
		{"three/flush-5ms/all/stop", "a 1000, b 14000", calm, broken},
		{"pair/flush-50ms/all/preemption", "a 1000, ab 40, b 13960", "a 1000, ab 40, b 13960", lost},
		{"pair/flush-50ms/all/restart", calm, calm, equal},
		{"pair/flush-50ms/all/restart", "a 1000, - 20, a 13980", "a 1000, - 100, a 13900", lost},
		{"pair/flush-50ms/all/restart", "a 1000, b 14000", calm, lost},
	} {
		c := all[slices.IndexFunc(all, func(c cell) bool { return c.name() == test.cell })]
		theirs := seen(t, test.keepalived)
		got, why := c.judge(result{vipd: seen(t, test.vipd), keepalived: theirs, yardstick: theirs.outage})
		if got != test.want {
			t.Errorf("%s with %q against %q is %s (%s), want %s", test.cell, test.vipd, test.keepalived, got, why, test.want)
		}
	}
}

func TestTableHasTheResourceSettingsOfTheUnits(t *testing.T) {
	want := []string{"CPUWeight=" + strconv.Itoa(vipd{}.cpuWeight()), "LimitMEMLOCK=infinity"}
	for _, unit := range []string{"vipd.service", "vipd@.service"} {
		var got []string
		for line := range strings.Lines(testkit.Read(t, "../../deploy/"+unit)) {
			sets := func(prefix string) bool { return strings.HasPrefix(line, prefix) }
			if slices.ContainsFunc([]string{"CPU", "IO", "Memory", "LimitMEMLOCK", "Nice"}, sets) {
				got = append(got, strings.TrimSpace(line))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s sets %q, and the table runs vipd with %q", unit, got, want)
		}
	}
}
