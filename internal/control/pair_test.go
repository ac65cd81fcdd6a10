package control

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

// paired is the status of the holder of a pair without findings.
func paired() Status {
	s := well()
	s.Cluster.Members, s.Cluster.Witness = s.Cluster.Members[:2], nil
	s.Cluster.Quorum = Quorum{Needed: 1, Reachable: new(2)}
	s.Cluster.Pair = &Pair{Mode: "fence", Complete: true, Met: true}
	return s
}

func TestPairIsWellOnlyIfBothHostsCanHold(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Status)
		want   []diag.Code
	}{
		"both are up":       {func(*Status) {}, nil},
		"they have not met": {func(s *Status) { s.Cluster.Pair.Met = false }, []diag.Code{diag.CodePairUnmet}},
		"it is incomplete":  {func(s *Status) { s.Cluster.Pair.Complete = false }, []diag.Code{diag.CodeTooFewVoters}},
		"the peer is down": {func(s *Status) {
			s.Cluster.Members[1].Contact, s.Cluster.Quorum.Reachable = new(Millis(time.Minute)), new(1)
		}, []diag.Code{diag.CodeMemberUnreachable}},
	} {
		s := paired()
		c.change(&s)
		var got []diag.Code
		for _, d := range s.diagnose() {
			got = append(got, d.Code)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %v", name, labelled(s), c.want)
		}
	}
}

func TestPairHasItsModeAsAMetric(t *testing.T) {
	text := string(exposition([]Scrape{{Status: paired()}}))
	if !strings.Contains(text, "vipd_pair_info{") || !strings.Contains(text, `mode="fence"} 1`) || strings.Contains(text, "vipd_witness") {
		t.Errorf("the metrics of a pair:\n%s", text)
	}
}
