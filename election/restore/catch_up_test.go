package restore

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestBestLogIsTheNewestOfThoseThatMayStand(t *testing.T) {
	voters := []raft.ServerID{"a", "b"}
	log := func(term, index uint64) logSummary {
		return logSummary{LastTerm: term, LastIndex: index, Voters: voters}
	}
	for name, c := range map[string]struct {
		logs map[raft.ServerID]logSummary
		want raft.ServerID
	}{
		"the term comes first": {map[raft.ServerID]logSummary{"a": log(2, 90), "b": log(3, 10)}, "b"},
		"then the index":       {map[raft.ServerID]logSummary{"a": log(3, 10), "b": log(3, 11)}, "b"},
		"then the lower ID":    {map[raft.ServerID]logSummary{"a": log(3, 10), "b": log(3, 10)}, "a"},
		"no voter":             {map[raft.ServerID]logSummary{"c": log(9, 90)}, ""},
	} {
		if got := bestLog(c.logs); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
