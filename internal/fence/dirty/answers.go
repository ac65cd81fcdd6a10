package dirty

import (
	"reflect"
	"time"
)

// This file lets a holder rely on a host's answer that it is clean after that host has fallen silent.
//
// A host that cannot reach the cluster's leader keeps a dirty record after it has stopped everything. The holder asks it
// in each survey, and must not fence it just because one question gets lost. That host can start nothing while the
// holder's mark stands, so its answer is proof for as long as that mark, as in test/model/service.pml.

// cleanAnswer says for what a host has answered that it is clean. It is proof only in a survey for the same.
type cleanAnswer struct {
	// want is what this host would start. The answer says nothing about other resources.
	want Run
	// markedAt identifies this host's mark. Without that mark, the other host would have been free to start.
	markedAt time.Time
	// term is that of this host's lease. Between two terms, another host may have held.
	term uint64
	// report is the [Record.Report] of the host that has answered. A later one may be of a resource that somebody has
	// started there by hand.
	report uint64
}

// applyCleanAnswers remembers the suspects that have just answered that they are clean, and removes the findings of the
// silent ones whose earlier answer still counts. found has the finding for each of list, or nil. The survey must have
// read the records after this host's mark was committed.
func (g *Access) applyCleanAnswers(list []*suspect, found []*Suspect, want Run, markedAt time.Time) {
	term := g.daemon.Lease()
	valid := make(map[string]cleanAnswer)
	g.mu.Lock()
	defer g.mu.Unlock()
	for i, s := range list {
		if len(s.runs) == 0 {
			continue
		}
		answer := cleanAnswer{want: want, markedAt: markedAt, term: term, report: s.record.Report}
		hasOtherEvidence := s.unreleased || s.reported != ""
		if found[i].isUnanswered() && !hasOtherEvidence && reflect.DeepEqual(g.cleanAnswers[s.ID], answer) {
			found[i] = nil
		}
		if found[i] == nil {
			valid[s.ID] = answer
		}
	}
	g.cleanAnswers = valid
}

// isUnanswered reports whether h is the finding for a dirty host that has not answered. h may be nil.
func (h *Suspect) isUnanswered() bool {
	return h != nil && (h.Finding == Silent || h.Finding == Returning || h.Finding == Mute)
}
