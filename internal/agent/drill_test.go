package agent

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/election/cluster"
)

func TestDrillIsPredictedOrRefused(t *testing.T) {
	tests := map[string]struct {
		change func(*cluster.Status)
		kind   string
		target string
		want   string // the next holder, or the error
	}{
		"transfer":             {nil, cluster.DrillTransfer, "", "vm3"},
		"transfer to a member": {nil, cluster.DrillTransfer, "vm2", "vm2"},
		"transfer to nobody":   {nil, cluster.DrillTransfer, "vm9", `there is no member "vm9"`},
		"stop":                 {nil, cluster.DrillStop, "", "vm3"},
		"crash":                {nil, cluster.DrillCrash, "", "vm3"},
		"check":                {nil, cluster.DrillCheck, "", "vm3"},
		"a witness need not be fit": {
			func(s *cluster.Status) { w := &s.Members[2]; w.Witness, w.Able, w.Healthy = true, false, false },
			cluster.DrillCrash, "", "vm2",
		},
		"a witness is silent": {
			func(s *cluster.Status) { w := &s.Members[2]; w.Witness, w.Contact = true, time.Minute }, cluster.DrillCrash, "",
			"a drill needs all members, and vm3 is not ready: unreachable for more than 1s",
		},
		"frozen": {func(s *cluster.Status) { s.Frozen = &cluster.Freeze{By: "vm1"} }, cluster.DrillCrash, "", "switchovers are frozen in this cluster"},
		"one is silent": {
			func(s *cluster.Status) { s.Members[1].Contact = time.Minute }, cluster.DrillTransfer, "vm3",
			"a drill needs all members, and vm2 is not ready: unreachable for more than 1s",
		},
		"the holder is unhealthy": {
			func(s *cluster.Status) { s.Members[0].Healthy, s.Members[0].Reason = false, "web fails" }, cluster.DrillStop, "",
			"a drill needs all members, and vm1 is not ready: unhealthy: web fails",
		},
		"the service starts": {func(s *cluster.Status) { s.Holding.Starting = time.Second }, cluster.DrillStop, "", "vm1 has not started the service yet"},
		"no check":           {func(s *cluster.Status) { s.Leader.Checks = nil }, cluster.DrillCheck, "", "vm1 has no check that makes it hand over"},
		"two voters": {
			func(s *cluster.Status) { s.Members = s.Members[:2] }, cluster.DrillStop, "",
			"no other host would take over: 1 of 2 voters would be left, and 2 are needed",
		},
		"a transfer among two": {func(s *cluster.Status) { s.Members = s.Members[:2] }, cluster.DrillTransfer, "", "vm2"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := threeMembers()
			if test.change != nil {
				test.change(&s)
			}
			f, err := Rehearse(s, test.kind, test.target)
			got := f.After
			if err != nil {
				got = err.Error()
			}
			if d := cmp.Diff(test.want, got); d != "" {
				t.Errorf("(-want +got)\n%s", d)
			}
			if err == nil && f.Planned == (test.kind == cluster.DrillCrash) {
				t.Errorf("planned is %v", f.Planned)
			}
		})
	}
}

func TestTheStagesOfTheLastMoveAreMeasured(t *testing.T) {
	var l stageTimer
	for _, move := range [][]Stage{{Staying, Preparing, Draining, Staying}, {Staying, Preparing, Hooking, Hooking, Unbinding, Moving, Staying, Staying}} {
		for i := range move[1:] {
			l.record(move[i], move[i+1])
		}
	}
	var got []Stage
	for _, lap := range l.all() {
		got = append(got, lap.Stage)
	}
	if d := cmp.Diff([]Stage{Preparing, Hooking, Unbinding, Moving}, got); d != "" {
		t.Errorf("(-want +got)\n%s", d)
	}
}
