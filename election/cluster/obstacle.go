package cluster

// This file names the kinds of reasons why a member cannot take over. Code decides by the kind, and only
// people read the text.

// ObstacleKind is derived from a member's present record. If several apply, the first counts.
type ObstacleKind int

// The kinds.
const (
	NoObstacle             ObstacleKind = iota
	ObstacleDaemonStopped               // vipd was stopped there
	ObstacleUnreachable                 // the leader does not hear it
	ObstacleWitness                     // it never holds
	ObstaclePaused                      // by `vipd pause` or `vipd service unmanage`
	ObstacleServiceStopped              // by `vipd service stop`
	ObstacleQuorumEnding                // a member that the quorum needs is shutting down
	ObstacleExclusive                   // only an exclusive check does not pass there
	ObstacleIneligible                  // it could not hold even if no other member could
	ObstacleNoVote                      // it is no voter yet
	ObstacleUnhealthy                   // it would hold only as a last resort
)
