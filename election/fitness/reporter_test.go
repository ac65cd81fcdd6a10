package fitness

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
)

func TestWhatALeaderOfAnotherVersionLeavesOutIsNotToldEachSecond(t *testing.T) {
	me := cluster.Member{ID: "a", Name: "vm1", Addresses: []string{"192.0.2.100/32"}}
	var kept cluster.Member // what a leader keeps that knows nothing of addresses
	var last sentReport
	told := 0
	for second := range 60 {
		next := sentReport{me, kept, "a 2\nb 1\n", lease.Instant(0).Add(time.Duration(second) * time.Second)}
		if next.needsSending(last) {
			told++
			last, kept = next, me
			kept.Addresses = nil
		}
	}
	if told > 8 {
		t.Errorf("told %d times in a minute", told)
	}
	for what, next := range map[string]sentReport{
		"its state has changed":        {cluster.Member{ID: "a", Name: "vm1", Healthy: true}, kept, last.versions, last.at},
		"the cluster has another word": {me, cluster.Member{ID: "a", Name: "vm1", Stopped: true}, last.versions, last.at},
		"another version":              {me, me, "a 2\nb 2\n", last.at},
	} {
		if !next.needsSending(last) {
			t.Errorf("%s, and nobody is told", what)
		}
	}
	if (sentReport{me, me, last.versions, last.at.Add(time.Hour)}).needsSending(last) {
		t.Error("told what the cluster knows")
	}
}
