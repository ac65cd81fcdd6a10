package page

import (
	"time"

	"github.com/vipd/vipd/internal/control"
)

const ms = control.Millis(time.Millisecond)

func at(text string) time.Time {
	t, err := time.Parse(time.DateTime, text)
	if err != nil {
		panic(err)
	}
	return t
}

// well is the status of a holder whose cluster is well.
func well() control.Status {
	return control.Status{
		Time: at("2026-11-23 03:14:15"),
		Node: control.Node{
			Name: "vm1", ID: "8f14e45f", Address: "10.11.12.4:7600", Version: "1.0.0",
			State: control.StateMaster, Reason: "the lease was gained", Since: at("2026-11-23 02:12:05"),
		},
		Cluster: control.Cluster{
			ID: "3f9c2b7e", Detect: 500 * ms, Quorum: control.Quorum{Needed: 2, Reachable: new(3)},
			Members: []control.Member{
				{
					Name: "vm1", Address: "10.11.12.4:7600", Voter: true, Leader: true, Self: true, Able: true, Healthy: true,
					Version: "1.0.0", Priority: 150, Why: "holds: vm2 was unreachable for 500ms (priority 150)",
				},
				{
					Name: "vm2", Address: "10.11.12.5:7600", Voter: true, Able: true, Healthy: true, Version: "1.0.0",
					Contact: new(41 * ms), Priority: 100, Why: "ready; priority 100, vm1 has 150",
				},
				{
					Name: "vm3", Address: "10.11.12.6:7600", Voter: true, Able: true, Healthy: true, Version: "1.0.0",
					Contact: new(12 * ms), Priority: 90, Why: "ready; priority 90, vm1 has 150",
				},
			},
		},
		Holder: &control.Holder{Name: "vm1", Term: 7, Since: at("2026-11-23 02:12:05")},
		Lease:  control.Lease{Held: true, Term: 7, Remaining: 312 * ms, Length: 375 * ms},
		Gate:   control.Gate{Armed: true, Open: true, Remaining: 312 * ms},
		VIP:    control.VIP{Interface: "eth0", Addresses: []string{"42.159.241.126/32"}, Bound: true},
		Checks: []control.Check{
			{
				Name: "appsvc", Healthy: true, Known: true, Since: at("2026-11-20 11:00:00"),
				LastRun: at("2026-11-23 03:14:14"), Took: 12 * ms,
			},
		},
		Hooks: control.Hooks{Configured: true, Last: at("2026-11-23 02:12:06"), LastState: control.StateMaster, LastTook: 932 * ms},
		Trust: control.Trust{Authority: "3f9c2b7e", Ends: at("2027-11-28 11:00:00")},
		Availability: new(control.Available(at("2026-10-24 03:14:15"), at("2026-11-23 03:14:15"), control.Sum{}).
			WithDowntime(at("2026-11-23 03:14:15"), 0, control.Millis(5*time.Second), control.Millis(5*time.Second))),
		History: []control.Change{
			{Time: at("2026-11-23 02:12:05"), From: "vm2", To: "vm1", Term: 7, Reason: "vm2 was unreachable for 500ms", Unheld: 480 * ms, Measured: "at most"},
			{
				Time: at("2026-11-22 11:05:00"), From: "vm3", To: "vm2", Term: 6,
				Reason: "vm3 handed over: unhealthy: appsvc: exit status 1", Unheld: 4 * ms, Measured: "exact",
			},
			{Time: at("2026-11-21 04:05:00"), From: "vm1", To: "vm3", Term: 5, Reason: "asked for by an operator"},
			{Time: at("2026-11-20 11:00:00"), From: "", To: "vm1", Term: 4, Reason: "the first holder"},
		},
	}
}

// lost is the status of a holder that has lost a member.
func lost() control.Status {
	s := well()
	m := &s.Cluster.Members[2]
	s.Cluster.Quorum.Reachable, m.Contact, m.Why = new(2), new(75_000*ms), "unreachable for more than 500ms"
	return s
}

// nobody is the status of a leader that has lost both other members, and the lease with them.
func nobody() control.Status {
	s := lost()
	s.Holder, s.Lease, s.VIP.Bound = nil, control.Lease{Length: 375 * ms}, false
	s.Gate = control.Gate{Armed: true}
	s.Node.State, s.Node.Reason, s.Node.Since = control.StateBackup, "the lease was lost", at("2026-11-23 03:14:03")
	s.Cluster.Quorum.Reachable = new(1)
	s.Cluster.Members[0].Leader, s.Cluster.Members[0].Why = false, "there is no leader now"
	s.Cluster.Members[1].Contact, s.Cluster.Members[1].Why = new(12_000*ms), "unreachable for more than 500ms"
	s.Checks[0] = control.Check{
		Name: "appsvc", Known: true, Since: at("2026-11-23 03:14:03"), LastRun: at("2026-11-23 03:14:14"), Took: 1000 * ms, Failures: 11,
		Reason: "exit status 7",
	}
	return s
}
