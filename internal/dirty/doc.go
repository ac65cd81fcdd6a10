// Package dirty has the record of the rule for the service; model/service.pml has the same rule.
//
// A host is dirty for a resource from before its start, or from when it is seen running, until there is proof that it
// is clean. Nobody starts a resource while another host is dirty for it. The proofs are the host's own verified stop,
// a successful fence, and an operator's confirmation.
//
// The agent decides what this host reports, and what to do about other hosts. The election stores the records.
package dirty
