package agent

import (
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
)

// Search tracks the search for a successor.
type Search struct {
	Request *Request `json:"Request"` // pending switchover request; nil if none
	Running bool     `json:"Running"` // the election is looking for a successor
	Alone   bool     `json:"Alone"`   // the election found no successor
	Refused bool     `json:"Refused"` // the successor turned out to be ineligible: wait for the next tick
}

// Request is a switchover request from an operator or another member.
type Request struct {
	ID int `json:"ID"`
	switchover.Move
}

// restart discards a "no successor" result, because conditions have changed.
func (s *Search) restart() { s.Alone = false }

// markAlone records that no member can take over.
func (s *Search) markAlone() { s.Alone = true }

// end records that a successor was found or is not needed.
func (s *Search) end() {
	s.Request = nil
	s.Alone = false
}

// postpone delays the search until the next tick.
func (s *Search) postpone() { s.Refused = true }

// resume undoes [Search.postpone].
func (s *Search) resume() { s.Refused = false }

func (d *decision) noteTransfer(e TransferAsked) {
	switch {
	case d.Move.Stage != Staying || d.Search.Request != nil:
		d.do(Reply{Request: e.ID, Err: errHandingOver})
	case !d.Lease.Leading:
		d.do(Reply{Request: e.ID, Err: cluster.ErrNoLeader})
	case d.Lease.isPinned():
		d.do(Reply{Request: e.ID, Err: errFrozen})
	default:
		d.Search.Request = &e.Request
	}
}

// refuseTransfer fails the pending switchover request, if any, with err.
func (d *decision) refuseTransfer(err error) {
	if d.Search.Request != nil {
		d.do(Reply{Request: d.Search.Request.ID, Err: err})
		d.Search.Request = nil
	}
}

// seekSuccessor asks the election for a successor. After a failed search, the
// next one waits for a tick or a change of conditions.
func (d *decision) seekSuccessor() {
	s := &d.Search
	awaitsTick := (s.Alone || s.Refused) && !d.retry && s.Request == nil
	if s.Running || awaitsTick {
		return
	}
	s.Running = true
	f := FindSuccessor{Least: d.minSuccessorFitness()}
	if s.Request != nil {
		f.Request = s.Request.ID
		f.Target = s.Request.Target
	}
	d.do(f)
}

// minSuccessorFitness returns the minimum fitness of a successor. A host that is stopping or
// ineligible hands over even to an unhealthy successor, unless Policy.Release
// is set. A witness leaves that decision to the successor, since its own file may lack the group.
func (s State) minSuccessorFitness() lease.Fitness {
	releases := s.Policy.Release && !s.Policy.Witness
	if (s.Orders.Stopping || s.fitness() == lease.Unable) && !releases {
		return lease.Unwell
	}
	return lease.Ready
}

// noteFound handles the result of a search. The switchover may no longer be
// wanted by then.
func (d *decision) noteFound(e Found) {
	d.Search.Running = false
	asked := d.Search.Request
	if asked != nil && asked.ID != e.Request {
		asked = nil // this result is not for the pending request
	}
	switch {
	case asked != nil && e.To == nil:
		d.refuseTransfer(e.Err)
	// The freeze and the fitness are checked again before a switchover starts, since both may have changed during the
	// search.
	case asked != nil && d.Lease.isPinned():
		d.refuseTransfer(errFrozen)
	case asked == nil && !d.isUnfit():
	case e.To != nil:
		d.startMove(e.To, asked)
	case d.Orders.Stopping:
		d.startMove(nil, nil)
	default:
		d.Search.markAlone()
	}
}
