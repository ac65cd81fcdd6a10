// Package obstacle names the kinds of reasons why a member cannot take over. Code decides by the kind, and only
// people read the text.
package obstacle

// Kind is derived from a member's present record. If several apply, the first counts.
type Kind int

// The kinds.
const (
	None           Kind = iota
	DaemonStopped       // vipd was stopped there
	Unreachable         // the leader does not hear it
	Witness             // it never holds
	Paused              // by `vipd pause` or `vipd service unmanage`
	ServiceStopped      // by `vipd service stop`
	QuorumEnding        // a member that the quorum needs is shutting down
	Exclusive           // only an exclusive check does not pass there
	Ineligible          // it could not hold even if no other member could
	NoVote              // it is no voter yet
	Unhealthy           // it would hold only as a last resort
)
