package view

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

const second = control.Millis(time.Second)

var noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

// standby returns the status of vm2, after change, while vm1 holds.
func standby(change func(*control.Status)) control.Status {
	s := control.Status{
		Instance: "vipd", Time: noon, Node: control.Node{Name: "vm2", State: control.StateBackup}, Gate: control.Gate{Armed: true},
		VIP: control.VIP{Addresses: []string{"10.0.0.9/32"}}, Holder: &control.Holder{Name: "vm1", Since: noon, Service: control.ServiceUp},
		Cluster: control.Cluster{ID: "c", Detect: second, Quorum: control.Quorum{Needed: 2, Reachable: new(3)}},
	}
	for _, name := range []string{"vm1", "vm2", "vm3"} {
		s.Cluster.Members = append(s.Cluster.Members, control.Member{
			Name: name, Voter: true, Able: true, Healthy: true, Leader: name == "vm1", Self: name == "vm2", Contact: new(second / 10),
		})
	}
	change(&s)
	return s.Complete()
}

func TestViewGivesOneVerdictAndOneHeadlineInEachState(t *testing.T) {
	for _, test := range []struct {
		change func(*control.Status)
		want   Verdict
		words  string // the mood, the headline, the service, the holder in a table, and the clauses of several groups
	}{
		{func(*control.Status) {}, OK, `good|vm1 holds 10.0.0.9|the service is up on vm1|vm1|[]`},
		{func(s *control.Status) { s.Cluster.Members[2].Healthy = false }, Warning, `warn|vm1 holds 10.0.0.9|the service is up on vm1|vm1|[]`},
		{
			func(s *control.Status) { s.Holder.Service = control.ServiceDown },
			Critical, `bad|vm1 holds 10.0.0.9|the service is down|vm1|[the service of vipd is down]`,
		},
		{
			func(s *control.Status) {
				s.Diagnostics = []control.Diagnostic{diag.NotOnVIP("dnsmasq.service", netip.MustParseAddr("10.0.0.9"), []string{"10.0.0.1:53"})}
			},
			Critical, `bad|vm1 holds 10.0.0.9|clients cannot reach the service on vm1|vm1|[clients cannot reach the service of vipd]`,
		},
		{
			func(s *control.Status) {
				s.Holder.Failure, s.Holder.FailureCode = "another host answers", "address_conflict"
			},
			Critical, `bad|vm1 holds 10.0.0.9|the service is up on vm1|vm1|[]`,
		},
		{
			func(s *control.Status) { s.Holder.Service, s.Holder.Failure = "", "the MASTER hook failed" },
			Critical, `bad|vm1 holds 10.0.0.9||vm1|[]`,
		},
		{func(s *control.Status) { s.Holder.Failure = "a check fails: timeout" }, Warning, `warn|vm1 holds 10.0.0.9|the service is up on vm1|vm1|[]`},
		{
			func(s *control.Status) { s.Holder = nil },
			Critical, `bad|this host knows of no holder of 10.0.0.9||NOBODY|[this host knows of no holder of vipd]`,
		},
		{
			func(s *control.Status) { s.Holder, s.Cluster.Quorum.Reachable = nil, nil },
			Unknown, `warn|the holder of 10.0.0.9 is unknown||unknown|[the holder of vipd is unknown]`,
		},
		{
			func(s *control.Status) { s.Holder, s.Cluster.ServiceStopped = nil, &control.Frozen{By: "root on vm1"} },
			Warning, `warn|the service is stopped, so no host holds 10.0.0.9||stopped|[the service of vipd is stopped]`,
		},
	} {
		v := View{Status: standby(test.change), Now: noon}
		holder, _ := v.Holder()
		verdict := VerdictOf(v.Status)
		if got := fmt.Sprintf("%s|%s|%s|%s|%v", verdict.Mood(), v.Holding(), v.Service(), holder, v.Unserved()); verdict != test.want || got != test.words {
			t.Errorf("verdict %d, %s; want %d, %s", verdict, got, test.want, test.words)
		}
	}
}

func TestStillViewDoesNotChangeWithTheTime(t *testing.T) {
	rows := func(still bool, passed time.Duration) []Row {
		s := standby(func(s *control.Status) {
			left := second - control.Millis(passed)
			s.Node.Uptime, s.Lease, s.Gate = control.Millis(passed), control.Lease{Held: true, Remaining: left}, control.Gate{Armed: true, Open: true, Remaining: left}
			s.Probe = control.Probe{Listen: ":1", Probers: []control.Prober{{Last: noon}}}
			s.Checks = []control.Check{{Name: "web", Known: true, Since: noon, LastRun: noon, Failures: 1 + int(passed.Milliseconds()), Output: passed.String()}}
			s.Hooks = control.Hooks{Configured: true, Running: control.StateMaster, Last: noon}
		})
		v := View{Status: s, Now: noon.Add(passed), Still: still}
		return append(v.Host(), v.Daemon()...)
	}
	if early, late := rows(true, 0), rows(true, time.Second/2); !slices.Equal(early, late) {
		t.Errorf("%v became %v", early, late)
	}
	if early := rows(false, 0); slices.Equal(early, rows(false, time.Second/2)) {
		t.Errorf("a view that is not still has no running time: %v", early)
	}
}
