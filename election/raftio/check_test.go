package raftio

import (
	"testing"

	"github.com/hashicorp/raft"
)

// One call can't bring a term from which the cluster does not recover.
func TestATermFarAwayIsNotBelieved(t *testing.T) {
	for own, terms := range map[uint64]map[uint64]bool{
		5: {6: true, 5 + maxTermJump: true, 6 + maxTermJump: false, MaxTerm: false},
		0: {MaxTerm: true, MaxTerm + 1: false}, // a new host may join a cluster in any term
	} {
		for term, want := range terms {
			for _, command := range []any{
				&raft.AppendEntriesRequest{Term: term}, &raft.RequestVoteRequest{Term: term}, &raft.RequestPreVoteRequest{Term: term},
				&raft.InstallSnapshotRequest{Term: term, SnapshotVersion: 1, Configuration: raft.EncodeConfiguration(raft.Configuration{})},
			} {
				if err := CheckCall(command, own); (err == nil) != want {
					t.Errorf("in term %d: %T of term %d: %v", own, command, term, err)
				}
			}
		}
	}
}
