package successor

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/hostreport"
)

// This file lists what a successor would wait for, although nothing is wrong with it.

// slowStop is the length from which a stop of the service is worth naming.
const slowStop = 5 * time.Second

// Waits are the times that some failovers would take, beyond detect and the start of the service. Each may be 0.
type Waits struct {
	FenceTurn time.Duration // until the host of a pair may fence a silent holder
	Watchdog  time.Duration // until a silent holder counts as reset
	Stop      time.Duration // until a holder that still runs has stopped the service, as last measured
}

// Waits returns those of a failover to a member. records are those of the hosts on which a service may run.
func (f Facts) Waits(successor string, records []dirty.Record) Waits {
	i := slices.IndexFunc(f.Members, func(m cluster.MemberStatus) bool { return m.Name == successor })
	if i < 0 {
		return Waits{}
	}
	m := f.Members[i]
	return Waits{
		FenceTurn: f.Reports[m.ID].Groups[""].FenceTurn,
		Watchdog:  f.resetTime(m, records),
		Stop:      f.lastSlowStop(),
	}
}

// resetTime returns how long m would wait for the holder's watchdog. A fence is faster, and so is the confirmation that
// a pair needs anyway.
func (f Facts) resetTime(m cluster.MemberStatus, records []dirty.Record) (wait time.Duration) {
	if slices.Contains(f.part(m).Settings, hostreport.FenceKey) || f.PairMode() == pair.Confirm {
		return 0
	}
	for _, record := range records {
		for _, r := range record.Runs {
			if record.ID == f.Leader.ID && r.Group == f.Group && r.Watchdog > 0 {
				wait = max(wait, watchdog.Wait(r.Watchdog))
			}
		}
	}
	return wait
}

// lastSlowStop returns how long the last measured stop of the service, on any host, has held up a move; 0 unless that
// was slow.
func (f Facts) lastSlowStop() time.Duration {
	for _, c := range slices.Backward(f.History) {
		switch {
		case c.Stopping >= slowStop:
			return c.Stopping
		case c.Stopping > 0:
			return 0
		}
	}
	return 0
}
