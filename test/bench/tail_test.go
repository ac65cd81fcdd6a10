package main

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/lab"
)

func TestTailShowsTheSlowestGroupOfTheRun(t *testing.T) {
	const logs = `2026-12-29T22:39:00.000Z WARN slow failover {"took": "9s", "vote": "8.5s"}
2026-12-29T22:40:03.436Z WARN slow failover {"group": "g1", "took": "1.836s", "slow_stage": "vote", "detection": "501ms", "vote": "1.335s", "pre_vote": "0s"}
2026-12-29T22:40:03.754Z WARN slow failover {"group": "g2", "took": "700ms", "detection": "700ms"}
`
	r := withCrashes(samples{480, 1800})
	r.Sections["crash"].noteSlow(
		slowFailover{System: plain, Outage: 1800, Stages: slowestStages(logs, time.Date(2026, 12, 29, 22, 40, 0, 0, time.UTC)), CPU: 3, Disk: 1200},
	)
	if got, want := tailTable(r), "| vipd: 1 of 2 | 1800 | 501 | 0 | 1335 | – | – | 3 | 1200 |"; !strings.Contains(got, want) {
		t.Errorf("want %s in\n%s", want, got)
	}
}

func TestDelayOfAProberSpansTheRoundsThatItLeftOut(t *testing.T) {
	const step = time.Millisecond
	timeline := lab.Timeline{Interval: step, Ticks: []lab.Tick{{Sent: 0}, {Sent: -1}, {Sent: -1}, {Sent: 3 * step}, {Sent: 4 * step}}}
	if got := longestDelay(timeline); got != 2*step {
		t.Errorf("the longest delay is %v, want %v", got, 2*step)
	}
}
