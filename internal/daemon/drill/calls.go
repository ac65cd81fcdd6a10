package drill

import (
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
)

// drillCall is the call between the members during a drill. Its path and bodies are the wire format.
var drillCall = rpc.Endpoint[Request, Answer]{Path: "/drill", Scope: rpc.PerGroup, SurvivesElection: true} //nolint:gochecknoglobals // never changed

// Route registers the handler of the other members' requests.
func (r *Runner) Route(router *rpc.Router) { drillCall.Handle(router, r.handle) }

// Request is a request from one member to another during a drill.
type Request struct {
	Step   Step          `json:"step"`             // what the recipient is to do
	Drill  cluster.Drill `json:"drill"`            // just the kind, or the drill in progress
	To     string        `json:"to,omitempty"`     // for a switchover: the successor's name or ID; empty for the best one
	Back   bool          `json:"back,omitempty"`   // fail back afterwards
	Target string        `json:"target,omitempty"` // the URL to probe
}

// Step is the action that a [Request] requests.
type Step string

// The steps of a drill, each with the member that is asked to take it.
const (
	StepConduct Step = "conduct" // run the whole drill; any member
	StepBegin   Step = "begin"   // trigger the failover; the holder
	StepWatch   Step = "watch"   // probe the service; an uninvolved member
	StepTell    Step = "tell"    // stop probing, and report this host's steps and results
)

// Answer is the response to a [Request].
type Answer struct {
	Drill  cluster.Drill       `json:"drill"`            // the drill that has started
	Target string              `json:"target,omitempty"` // the URL that the other members can probe
	Steps  []cluster.DrillStep `json:"steps,omitempty"`  // for StepTell: what has happened on this host
	View   *cluster.DrillView  `json:"view,omitempty"`   // for StepTell: what its probes have seen, if it made any
}
