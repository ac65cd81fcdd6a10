package reload

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/config/rollout"
)

// answerOf080 decodes the answer of a member that runs 0.8.0.
func answerOf080(t *testing.T, name, text string) rollout.Host {
	t.Helper()
	h := rollout.Host{Name: name, State: rollout.Valid}
	if err := json.Unmarshal([]byte(text), &h.Answer); err != nil {
		t.Fatal(err)
	}
	return h
}

func TestForecastPromisesNothingForAHolderOf080ThatChanges(t *testing.T) {
	s := cluster.Status{Detect: time.Second, Needed: 2, Reachable: 2, Holding: &cluster.Holding{Held: true}}
	for _, name := range []string{"vm1", "vm2"} {
		m := cluster.Member{ID: name, Name: name, Able: true, Healthy: true}
		s.Members = append(s.Members, cluster.MemberStatus{Member: m, Voter: true})
	}
	s.Leader = s.Members[0].Member
	const (
		changes  = `"changes": [{"key": "vip.routes", "to": "default via 192.0.2.1"}], `
		holds    = `"groups": [{"holds": true, "priority": 100}]`
		standsBy = `"groups": [{"priority": 100}]`
		preempts = `"groups": [{"priority": 101, "preempts": true}]`
	)
	for name, c := range map[string]struct {
		holder, standby string
		want            rollout.Verdict
	}{
		"the standby changes":  {holds, changes + standsBy, rollout.Stays},
		"the holder changes":   {changes + holds, standsBy, rollout.MayMove},
		"the standby preempts": {holds, preempts, rollout.Moves},
	} {
		hosts := []rollout.Host{answerOf080(t, "vm2", "{"+c.standby+"}"), answerOf080(t, "vm1", "{"+c.holder+"}")}
		if got, why := newForecaster(groupState{status: s}, "", "vm1", hosts, nil).verdict(); got != c.want {
			t.Errorf("%s: got %s (%s), want %s", name, got, why, c.want)
		}
	}
}

func TestVIPsInTheFileOfAMemberOf080FollowFromItsChanges(t *testing.T) {
	running := map[string]drift.Listing{"": drift.OnlyVIPs([]string{"192.0.2.1/32"}, false)}
	h := answerOf080(t, "vm2", `{"changes": [
		{"key": "vip.addresses[192.0.2.2]", "to": "192.0.2.2/32 on eth0"},
		{"key": "groups.web.vip.addresses[192.0.2.3]", "to": "192.0.2.3/24 on eth0"}]}`)
	inFile := inferredListings(running, h.Answer)
	got := slices.Concat(inFile[""].VIPTexts(), inFile["web"].VIPTexts())
	if !slices.Equal(got, []string{"192.0.2.1/32", "192.0.2.2/32", "192.0.2.3/24"}) {
		t.Errorf("got %q", got)
	}
	h.Omitted = 1
	if got := inferredListings(running, h.Answer)[""].VIPTexts(); len(got) > 0 {
		t.Errorf("with omitted changes, the VIPs are taken to be %q", got)
	}
}
