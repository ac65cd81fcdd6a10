package cluster

// Reach is a member's part in the end-to-end check, in which the standbys verify that the VIPs answer from
// the holder. It is empty for a member that takes no part, as behind a load balancer.
type Reach struct {
	// MACs are the hardware addresses from which the member answers for the VIPs when it holds them.
	MACs []string `json:"macs,omitempty"`
	// Failure says how the VIPs fail when this member tries them; empty if they work, or it cannot judge.
	Failure string `json:"failure,omitempty"`
	Probe   bool   `json:"probe,omitempty"` // the VIPs answer, and it is drill.probe that fails
	// Isolated says that the member's gateway on that network does not answer either, so the fault is probably its own.
	Isolated bool   `json:"isolated,omitempty"`
	Term     uint64 `json:"term,omitempty"` // of the holder that Failure is about
	Seen     int64  `json:"seen,omitempty"` // when Failure was last confirmed, roughly, in Unix seconds
}
