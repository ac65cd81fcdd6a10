package downtime

import (
	"encoding/json"
	"slices"
	"sync/atomic"

	"github.com/vipd/vipd/election/cluster"
)

// The IDs of a group's records. Only the leader writes them.
const (
	LedgerID  = "service:runs"
	outagesID = "service:outages"
)

// Cache decodes each version of a stored ledger once. The zero value is ready for concurrent use.
type Cache struct{ parsed atomic.Pointer[parsedLedger] }

type parsedLedger struct {
	text string
	Ledger
}

// Ledger returns the ledger that is stored in state.
func (c *Cache) Ledger(state cluster.State) Ledger {
	stored, _ := state.ClaimOf(LedgerID)
	text := cluster.RecordText(stored)
	if text == "" {
		return Ledger{}
	}
	p := c.parsed.Load()
	if p == nil || p.text != text {
		p = &parsedLedger{text: text}
		_ = json.Unmarshal([]byte(text), &p.Ledger) // Encode has written it
		c.parsed.Store(p)
	}
	return p.Ledger
}

// LastWritten returns the last ledger that some commands store; the zero Ledger if they store none.
func LastWritten(commands []cluster.Command) (l Ledger) {
	for _, c := range slices.Backward(commands) {
		if c.Claim != nil && c.Claim.ID == LedgerID {
			_ = json.Unmarshal([]byte(cluster.RecordText(*c.Claim)), &l) // Encode has written it
			break
		}
	}
	return l
}

// Outages returns the periods in which the group's service had failed, oldest first.
func Outages(state cluster.State) (list []Outage) {
	stored, _ := state.ClaimOf(outagesID)
	_ = json.Unmarshal([]byte(cluster.RecordText(stored)), &list) // without a record there are none
	return list
}

// SightingCommand returns the command that adds s to the outages, and false if s changes nothing.
func SightingCommand(state cluster.State, s Sighting) (cluster.Command, bool) {
	var starts []Start
	for _, c := range state.History {
		if c.Started > 0 {
			starts = append(starts, Start{Term: c.Term, Time: c.Time.Add(c.Started)})
		}
	}
	list, changed := WithSighting(Outages(state), s, starts)
	if !changed {
		return cluster.Command{}, false
	}
	stored, _ := state.ClaimOf(outagesID)
	text, _ := json.Marshal(list) // it has nothing that could fail
	return cluster.RecordCommand(outagesID, stored.Number+1, text), true
}
