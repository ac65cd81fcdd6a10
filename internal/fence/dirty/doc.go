// Package dirty has the record of the rule for the service; test/model/service.pml has the same rule.
//
// A host is dirty for a resource from before its start, or from when it is seen running, until there is proof that it
// is clean. Nobody starts a resource while another host is dirty for it. The proofs are the host's own verified stop,
// a successful fence, an expired watchdog, and an operator's confirmation.
//
// The agent decides what this host reports, and which hosts need proof. The fencer fences them, and the election stores
// the records. This package starts no fence.
package dirty
