package control

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// well is a status without findings.
func well() Status {
	s := full()
	s.Cluster.Members[2].Healthy, s.Cluster.Members[2].Reason = true, ""
	s.Warnings = nil
	return s
}

func TestFindings(t *testing.T) {
	tests := map[string]struct {
		change func(*Status)
		want   []string
	}{
		"all is well": {func(*Status) {}, nil},
		"in no cluster": {func(s *Status) {
			s.Cluster, s.Holder, s.Node.State, s.VIP.Bound = Cluster{}, nil, StateBackup, false
		}, []string{"this host is in no cluster: to join one, `vipd token create` on a member prints the command to run here; only if there is none yet, `vipd init` bootstraps one"}},
		"in no cluster, and called as a member": {func(s *Status) {
			s.Cluster, s.Holder, s.Node.State, s.VIP.Bound = Cluster{Claimant: "10.11.12.4"}, nil, StateBackup, false
		}, []string{"THIS HOST HAS LOST ITS DATA: 10.11.12.4 knows it as a member of a cluster; to let it join again, `vipd token create` on a member prints the command to run here"}},
		"removed from its cluster": {func(s *Status) {
			s.Cluster, s.Holder, s.Node.State, s.VIP.Bound = Cluster{ID: "3f9c2b7e", Removed: true}, nil, StateBackup, false
		}, nil},
		"unwell, as the daemon warns already": {func(s *Status) {
			s.Warnings, s.Cluster.Members[0].Healthy, s.Cluster.Members[0].Reason = []string{"nobody can take over: no such link"}, false, "no such link"
		}, nil},
		"one voter": {func(s *Status) { s.Cluster.Members = s.Cluster.Members[:1] }, []string{"one voter: losing this host causes an outage; join two more, or one and a witness"}},
		"the second one waits for a third": {
			func(s *Status) { s.Cluster.Members = s.Cluster.Members[:2]; s.Cluster.Members[1].Voter = false },
			[]string{"only one of the two members has a vote, and losing it causes an outage; join a third, or run `vipd witness add`, and all have one"},
		},
		"a third one waits for its vote": {func(s *Status) { s.Cluster.Members[2].Voter = false }, []string{"two members have a vote, and the loss of either stops the service until another one has caught up and has its vote"}},
		"two voters":                     {func(s *Status) { s.Cluster.Members = s.Cluster.Members[:2] }, []string{"with two hosts that vote the loss of either stops the service; add a third, or a witness: `vipd witness add` needs no machine"}},
		"one host and a witness": {
			func(s *Status) { s.Cluster.Members[1].Witness, s.Cluster.Members = true, s.Cluster.Members[:2] },
			[]string{"with one host and a witness the loss of either stops the service; add a host"},
		},
		"two hosts and a witness": {func(s *Status) {
			m := &s.Cluster.Members[1]
			m.Witness, m.Able, m.Healthy, m.Reason = true, false, false, "a witness"
		}, nil},
		"the store of the witness is away": {
			func(s *Status) { s.Cluster.Witness.Trouble = "no answer" },
			[]string{"this host can't use the store of the witness: the VIPs stay where they are, but if another host is lost now, nobody may hold them: no answer"},
		},
		"the store is away, and this host needs it": {
			func(s *Status) { s.Cluster.Witness.Trouble, s.Cluster.Witness.State = "no answer", WitnessDegraded },
			[]string{"this host can't use the store of the witness, and too few other hosts answer: nobody can hold the VIPs until one of the two is fixed: no answer"},
		},
		"the witness is needed": {
			func(s *Status) { s.Cluster.Witness.State = WitnessDegraded },
			[]string{"since 2026-11-23 02:00:00 this host holds with the vote of the witness: if the store is lost as well, nobody holds the VIPs; bring the other host back"},
		},
		"the witness is lost": {
			func(s *Status) { s.Cluster.Witness.Lost, s.Cluster.Witness.Trouble = true, "it is gone" },
			[]string{"THE WITNESS IS LOST: its object was deleted or rolled back; while all hosts are up, run `vipd witness remove` and `vipd witness add 'azure://example/vipd'`"},
		},
		"the witness is lost, and this host needs it": {
			func(s *Status) { s.Cluster.Witness.Lost, s.Cluster.Witness.State = true, WitnessDegraded },
			[]string{"THE WITNESS IS LOST, and too few other hosts answer: nobody can hold the VIPs until another host is back; then run `vipd witness remove` and `vipd witness add 'azure://example/vipd'`"},
		},
		"the witness has promised its vote to a host that is not heard": {func(s *Status) {
			s.Cluster.Witness.Promised, s.Holder, s.Node.State, s.VIP.Bound, s.Cluster.Members[0].Leader = "vm2", nil, StateBackup, false, false
		}, []string{
			"this host cannot reach vm2, to which the witness has promised its vote: either vm2 holds the VIPs, or vm2 is lost, and this host can take over 10 s later",
		}},
		"this host is paused": {func(s *Status) {
			s.Node.Paused, s.Cluster.Members[0].Paused, s.Cluster.Members[0].Healthy = true, true, false
		}, []string{"THIS HOST IS PAUSED and does not take over the VIPs: `vipd resume` after the maintenance"}},
		"forming one": {func(s *Status) {
			s.Cluster, s.Holder, s.Node.State, s.VIP.Bound = Cluster{Forming: "vm2 does not answer"}, nil, StateBackup, false
		}, []string{"this host is bootstrapping a cluster with the hosts in cluster.expect: vm2 does not answer"}},
		"a certificate that was renewed": {func(s *Status) { s.Trust.Ends = s.Time.AddDate(0, 0, 60) }, nil},
		"a certificate that was not": {
			func(s *Status) { s.Trust.Ends = s.Time.AddDate(0, 0, 59) },
			[]string{"the certificate of this host expires on 2027-01-21 and was not renewed: `journalctl -u vipd` says why"},
		},
		"a certificate that has ended": {
			func(s *Status) { s.Trust.Ends = s.Time },
			[]string{"the certificate of this host has expired according to its clock, and is being replaced: is the clock right (`timedatectl`)? if this stays, `journalctl -u vipd` says why"},
		},
		"a rotation under way": {func(s *Status) { s.Trust.Rotating = true }, nil},
		"a rotation that waits": {
			func(s *Status) { s.Trust.Rotating, s.Trust.Waiting = true, []string{"vm2", "vm3"} },
			[]string{"the certification authority is being replaced, and that waits for vm2, vm3: start vipd there, or `vipd remove` those that will not return"},
		},
		"paused, in no cluster": {func(s *Status) {
			s.Cluster, s.Holder, s.Node.State, s.VIP.Bound, s.Node.Paused = Cluster{}, nil, StateBackup, false, true
		}, []string{
			"this host is in no cluster: to join one, `vipd token create` on a member prints the command to run here; only if there is none yet, `vipd init` bootstraps one",
			"THIS HOST IS PAUSED and does not take over the VIPs: `vipd resume` after the maintenance",
		}},
		"a member is paused": {func(s *Status) {
			m := &s.Cluster.Members[1]
			m.Paused, m.Able, m.Healthy, m.Reason = true, false, false, "paused by an operator"
		}, []string{"vm2 is paused: `vipd resume vm2` after the maintenance"}},
		"frozen": {
			func(s *Status) { s.Cluster.Frozen = &Frozen{By: "vm2", Time: at("02:58:30")} },
			[]string{"vm2 froze the cluster at 2026-11-23 02:58: the VIPs move only if their holder fails, is stopped, or cannot hold at all; `vipd thaw` ends it"},
		},
		"no quorum": {func(s *Status) {
			s.Cluster.Quorum.Reachable, s.Holder, s.Node.State, s.VIP.Bound, s.Cluster.Members[0].Leader = new(1), nil, StateBackup, false, false
		}, []string{
			"one voter can be reached and 2 are needed: nobody can hold the VIPs",
			"no leader is known here: too few members reach each other, or an election is under way; members that this host cannot reach may have one",
		}},
		"a leader that does not hold": {func(s *Status) {
			s.Holder, s.Node.State, s.VIP.Bound, s.Cluster.Members[0].Why = nil, StateBackup, false, "leads, and does not hold: ineligible: all hosts are unhealthy"
		}, []string{"nobody is known to hold the VIPs: vm1 leads, and does not hold: ineligible: all hosts are unhealthy"}},
		"a leader in FAULT says why once": {func(s *Status) {
			m := &s.Cluster.Members[0]
			s.Holder, s.Node.State, s.Node.Reason, s.VIP.Bound = nil, StateFault, "no such link", false
			m.Healthy, m.Reason, m.Why = false, s.Node.Reason, "leads, and does not hold: unhealthy: no such link"
		}, []string{"nobody is known to hold the VIPs: vm1 leads, and does not hold: unhealthy: no such link"}},
		"a witness leads": {func(s *Status) {
			s.Holder, s.Node.State, s.Node.Witness, s.VIP.Bound, s.Cluster.Members[0].Witness = nil, StateBackup, true, false, true
			s.Cluster.Members[1].Why, s.Cluster.Members[2].Why = "unreachable for more than 500ms", "ineligible: no such link"
		}, []string{"nobody is known to hold the VIPs: vm2: unreachable for more than 500ms; vm3: ineligible: no such link"}},
		"a witness is the only member": {func(s *Status) {
			s.Holder, s.Node.State, s.Node.Witness, s.VIP.Bound, s.Cluster.Members[0].Witness = nil, StateBackup, true, false, true
			s.Cluster.Members = s.Cluster.Members[:1]
		}, []string{
			"nobody is known to hold the VIPs: all members are witnesses",
			"one voter: losing this host causes an outage; join two more, or one and a witness",
		}},
		"another host starts the service": {func(s *Status) {
			s.Holder, s.Node.State, s.VIP.Bound = &Holder{Name: "vm2", Starting: Millis(12 * time.Second)}, StateBackup, false
		}, []string{"vm2 is still starting the service, so it may not be up yet"}},
		"another host can't start the service": {func(s *Status) {
			s.Holder, s.Node.State, s.VIP.Bound = &Holder{Name: "vm2", Failure: "the MASTER hook failed: exit status 1"}, StateBackup, false
		}, []string{"vm2 holds, but the MASTER hook failed: exit status 1"}},
		"quorum unknown":     {func(s *Status) { s.Cluster.Quorum.Reachable = nil }, nil},
		"gate not armed":     {func(s *Status) { s.Gate = Gate{Error: "no CAP_BPF"} }, []string{"the gate is not armed, so this host cannot become the leader: no CAP_BPF"}},
		"fault":              {func(s *Status) { s.Node.State, s.Node.Reason, s.VIP.Bound = StateFault, "appsvc", false }, []string{"this host is in FAULT: appsvc"}},
		"held but not bound": {func(s *Status) { s.VIP.Bound = false }, []string{"this host holds the lease but the VIPs are not bound"}},
		"bound but not held": {func(s *Status) { s.Node.State = StateBackup }, []string{"the VIPs are bound though this host does not hold them (the gate blocks their traffic)"}},
		"hook failed":        {func(s *Status) { s.Hooks.LastError = "exit status 3" }, []string{"the last run of the notify script (MASTER) failed: exit status 3"}},
		"hook still starting the service": {func(s *Status) {
			s.Hooks.Running, s.Hooks.Last, s.Hooks.LastError = StateMaster, s.Time.Add(-12*time.Second), "exit status 3"
		}, []string{"the notify script (MASTER) has been running since 2026-11-23 02:59:48, so the service may not be up yet"}},
		"hook still stopping the service": {func(s *Status) { s.Hooks.Running, s.Hooks.Last = StateBackup, s.Time.Add(-1500*time.Millisecond) }, []string{"the notify script (BACKUP) has been running since 2026-11-23 02:59:58; the switchover waits for it"}},
		"hook still running after a loss": {func(s *Status) {
			s.Node.State, s.VIP.Bound, s.Lease.Held, s.Hooks.Running, s.Hooks.Last = StateBackup, false, false, StateBackup, s.Time.Add(-1500*time.Millisecond)
		}, []string{"the notify script (BACKUP) has been running since 2026-11-23 02:59:58"}},
		"hook has just begun": {func(s *Status) { s.Hooks.Running, s.Hooks.Last = StateMaster, s.Time.Add(-time.Second) }, nil},
		"member unhealthy":    {func(s *Status) { s.Cluster.Members[2].Healthy = false }, []string{"vm3 is not healthy"}},
		"member silent": {func(s *Status) {
			s.Cluster.Members[1].Contact = new(Millis(72345 * time.Millisecond))
			s.Cluster.Members[1].Healthy = false
		}, []string{"vm2 is unreachable: check that host, vipd on it, and the network"}},
		"member stopped": {func(s *Status) {
			s.Cluster.Members[1].Contact, s.Cluster.Members[1].Stopped, s.Cluster.Members[1].Healthy = new(Millis(time.Minute)), true, false
		}, []string{"vipd was stopped on vm2: `systemctl start vipd` there after the maintenance"}},
		"member heard a detect ago": {func(s *Status) { s.Cluster.Members[1].Contact = new(s.Cluster.Detect) }, nil},
		"itself unhealthy and in FAULT is said once": {func(s *Status) {
			s.Node.State, s.Node.Reason, s.VIP.Bound = StateFault, "appsvc: exit status 1", false
			s.Cluster.Members[0].Healthy, s.Cluster.Members[0].Reason = false, s.Node.Reason
		}, []string{"this host is in FAULT: appsvc: exit status 1"}},
		"mixed versions": {func(s *Status) {
			s.Cluster.Members[1].Version, s.Cluster.Members[2].Version = "1.1.0", ""
		}, []string{"the members run different versions: 1.0.0 (vm1), 1.1.0 (vm2)"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := well()
			test.change(&s)
			if d := cmp.Diff(test.want, s.findings()); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
			s.later(time.Minute)
			if d := cmp.Diff(test.want, s.findings()); d != "" && test.want != nil {
				t.Errorf("a minute later (-want +got):\n%s", d)
			}
		})
	}
}

// later changes the status as time alone does.
func (s *Status) later(d time.Duration) {
	s.Time = s.Time.Add(d)
	for _, m := range s.Cluster.Members {
		if m.Contact != nil && *m.Contact > s.Cluster.Detect {
			*m.Contact += Millis(d)
		}
	}
	if s.Holder != nil && s.Holder.Starting > 0 {
		s.Holder.Starting += Millis(d)
	}
}

func TestTheDaemonsOwnWarningsComeFirstAndAreNotChanged(t *testing.T) {
	s := well()
	s.Warnings = make([]string, 1, 8)
	s.Warnings[0] = "the disk is slow"
	s.Gate = Gate{Error: "the ingress filter was removed"}
	want := []string{"the disk is slow", "the gate is not armed, so this host cannot become the leader: the ingress filter was removed"}
	if d := cmp.Diff(want, s.Complete().Warnings); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	if d := cmp.Diff([]string{"the disk is slow", ""}, s.Warnings[:2]); d != "" {
		t.Errorf("the caller's list changed (-want +got):\n%s", d)
	}
}

func TestAFailedHookIsNamedOnce(t *testing.T) {
	s := Status{Hooks: Hooks{LastState: StateMaster, LastError: "exit status 1"}}
	if got := s.hookFindings(); len(got) != 1 {
		t.Errorf("findings %q, want that the script has failed", got)
	}
	s.Warnings = []string{"this host had better hand over: the MASTER hook failed: exit status 1"}
	if got := s.hookFindings(); len(got) != 0 {
		t.Errorf("findings %q repeat a warning", got)
	}
}
