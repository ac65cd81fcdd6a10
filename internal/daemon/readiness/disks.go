package readiness

import (
	"time"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// This file warns of slow and hung disks on any member. Neither costs the holder its VIP, so nothing else would show
// them before the next failover. The facts travel in the hosts' reports, which need no disk.

// writesLast is how long real writes tell the speed of the disk. The test writes take over by then.
const writesLast = hostreport.Interval * 3 / 2

// diskState returns [hostreport.Part.DiskHangs] and [hostreport.Part.WriteTime].
func diskState(n *election.Node) (hangs bool, write time.Duration) {
	speed := n.DiskSpeed()
	if time.Since(speed.Last) < writesLast {
		write = hostreport.SlowWrite(speed.Typical)
	}
	return !speed.Stalled.IsZero() && time.Since(speed.Stalled) >= speed.Limit, write
}

// testedWriteTime returns [hostreport.Report.WriteTime]. It asks for a test write if real ones have been slow.
func testedWriteTime(probes []hostreport.Probe, parts map[string]hostreport.Part) (write time.Duration) {
	for _, probe := range probes {
		if probe.Timer == nil {
			continue
		}
		write = max(write, probe.Timer.WriteTime())
		for _, part := range parts {
			if part.WriteTime > 0 {
				probe.Timer.Suspect()
			}
		}
	}
	return write
}

// slowDisks reports the members whose disks are too slow for a failover.
func (v view) slowDisks() (found []diag.Diagnostic) {
	for _, m := range v.Members {
		write := max(v.part(m.Member).WriteTime, v.Reports[m.ID].WriteTime)
		if v.runs(m.ID) {
			found = append(found, hostreport.SlowDisk(m.Name, write, v.Detect)...)
		}
	}
	return found
}

// stalledLog reports that no entry can be committed: Raft stores each on the leader first, and then needs a majority.
func (v view) stalledLog() []diag.Diagnostic {
	var hung []string
	writers := 0
	leaderHangs := false
	for _, m := range v.Members {
		switch {
		case !m.Voter:
		case v.part(m.Member).DiskHangs && v.runs(m.ID):
			hung = append(hung, m.Name)
			leaderHangs = leaderHangs || m.ID == v.Leader.ID
		case v.runs(m.ID):
			writers++
		}
	}
	if v.Leader.ID == "" || len(hung) == 0 || (!leaderHangs && writers >= v.Needed) {
		return nil
	}
	return []diag.Diagnostic{diag.LogStalled(hung)}
}
