package lease

import (
	"sync"
	"time"

	"github.com/vipd/vipd/election/raftio"
)

// hedge sends a second copy of a slow request. TCP waits at least 200 ms before
// it retransmits a lost segment (TCP_RTO_MIN in Linux), which blocks everything
// behind it. Raft sends a heartbeat only after the previous one was answered,
// so two such losses in a row would end a lease. The second attempt uses
// another connection, because the transport uses one per in-flight RPC.
//
// An abandoned attempt runs until its response arrives or its connection ends.
type hedge struct {
	after    func() time.Duration // delay before the second attempt
	crowd    *raftio.Crowd        // lengthens that delay for requests that no lease waits for; may be nil
	attempts sync.WaitGroup
}

func hedgeFor(detect func() time.Duration) hedge {
	return hedge{after: func() time.Duration { return max(detect()/20, 10*time.Millisecond) }}
}

// attempt is the result of an attempt.
type attempt[R any] struct {
	response R
	err      error
}

// hedged runs call, and runs it again if the first attempt is slow. It returns
// the first success, or the first error if both fail. The lease rules apply to
// each attempt separately, so call must include all their checks.
func hedged[R any](h *hedge, call func() (R, error)) (R, error) {
	return hedgedAfter(h, h.after(), call)
}

// hedgedLate is [hedged] for a request that no lease waits for, and that may be slow for good reasons. The second attempt
// may need a handshake, which would slow a busy host down further.
func hedgedLate[R any](h *hedge, call func() (R, error)) (R, error) {
	return hedgedAfter(h, 4*h.after()*time.Duration(h.crowd.Factor()), call)
}

func hedgedAfter[R any](h *hedge, delay time.Duration, call func() (R, error)) (R, error) {
	ended := make(chan attempt[R], 2) // buffered, so that an abandoned attempt never blocks
	try := func() {
		response, err := call()
		ended <- attempt[R]{response, err}
	}
	h.attempts.Go(try)
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	// A quick error is returned too. The second attempt is meant for a lost segment, and is no retry.
	case only := <-ended:
		return only.response, only.err
	case <-timer.C:
	}
	h.attempts.Go(try)
	first := <-ended
	if first.err == nil {
		return first.response, nil
	}
	// One attempt has failed, but the other has a connection of its own, and may still succeed.
	if second := <-ended; second.err == nil {
		return second.response, nil
	}
	return first.response, first.err
}
