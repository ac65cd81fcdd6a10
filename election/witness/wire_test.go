package witness

import (
	"testing"

	"github.com/hashicorp/raft"
)

// A candidate repeats a rejected pre-vote at once, and a failed one only after an election timeout of several seconds.
func TestWireRejectsAPreVoteUntilTheStoreIsOpen(t *testing.T) {
	var resp raft.RequestPreVoteResponse
	err := Wire{Voter: func() *Voter { return nil }}.RequestPreVote(id, Address, &raft.RequestPreVoteRequest{Term: 7}, &resp)
	if err != nil || resp.Granted || resp.Term != 7 || string(resp.ID) != string(id) {
		t.Errorf("got %+v, %v", resp, err)
	}
}
