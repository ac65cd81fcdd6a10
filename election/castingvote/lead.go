package castingvote

import (
	"encoding/json"

	"go.uber.org/zap"
)

// While they are in contact, the hosts agree on how far their terms are ahead of the time of day (Rule "lead").

// wantedLead returns what [pair.Ledger.Lead] should be after the last exchange.
func (p *Pairing) wantedLead(s *pairState) uint64 {
	if !s.consents {
		return 0
	}
	var reached uint64
	for _, c := range p.votes() {
		reached = max(reached, c.group.Raft.CurrentTerm())
	}
	return max(s.Ledger.Lead, s.theirs.Lead, s.Ledger.NeededLead(reached, p.timeOfDay()))
}

// isLeadAgreed reports whether both hosts have a lead that covers this host's terms.
func (p *Pairing) isLeadAgreed(s *pairState) bool {
	return s.Ledger.Lead == s.theirs.Lead && s.Ledger.Lead == p.wantedLead(s)
}

// updateLead follows an exchange. Safety does not depend on the lead, so a failing disk must not keep the hosts from
// meeting: the next write of the ledger then stores it. The caller must hold p.writing.
func (p *Pairing) updateLead() {
	before := p.state.Load()
	lead := p.wantedLead(before)
	if lead == before.Ledger.Lead {
		return
	}
	p.update(func(s *pairState) { s.Ledger.Lead = lead })
	if p.diskHangs() {
		return
	}
	text, _ := json.Marshal(p.state.Load().Stored) // it has nothing that could fail
	if err := p.host.Cluster.Data.TrySet([]byte(KeyPair), text); err != nil {
		p.host.Cluster.Log.Debug("the lead of the pair's terms is not stored yet", zap.Error(err))
	}
}
