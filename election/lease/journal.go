package lease

import "github.com/hashicorp/raft"

// Journal wraps Raft's log store, and tells the guard what the log is about to get.
type Journal struct {
	raft.LogStore
	Guard *Guard
}

// StoreLogs writes entries to the log. A leader's first entry is preceded by a heartbeat.
func (j *Journal) StoreLogs(logs []*raft.Log) error {
	defer j.Guard.pacer.resume()
	if len(logs) == 1 && logs[0].Type == raft.LogNoop && j.Guard.raft.Leading(logs[0].Term) {
		j.Guard.announceLeadership(logs[0].Term)
	}
	return j.LogStore.StoreLogs(logs)
}

// announceLeadership sends each voter a heartbeat, without waiting for the answers. Raft's own first call follows a write
// here and causes another there, and a lease needs neither.
func (g *Guard) announceLeadership(term uint64) {
	for _, s := range g.raft.Configuration().Servers {
		if s.ID == g.protocol.self || s.Suffrage != raft.Voter {
			continue
		}
		g.hedge.attempts.Go(func() {
			_, _ = g.append(s.ID, s.Address, &raft.AppendEntriesRequest{RPCHeader: g.header(), Term: term}) // Raft's calls follow
		})
	}
}
