package control

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/diag"
)

// well is a status without findings.
func well() Status {
	s := full()
	s.Cluster.Members[2].Healthy, s.Cluster.Members[2].Reason = true, ""
	s.Diagnostics = nil
	return s
}

// labelled returns the diagnostics of s with their codes.
func labelled(s Status) (lines []string) {
	for _, d := range s.diagnose() {
		lines = append(lines, d.Labelled())
	}
	return lines
}

func TestFindings(t *testing.T) {
	tests := map[string]struct {
		change func(*Status)
		want   []string
	}{
		"all is well": {func(*Status) {}, nil},
		"in no cluster": {func(s *Status) {
			s.Cluster, s.Holder, s.Node.State, s.VIP.Bound = Cluster{}, nil, StateBackup, false
		}, []string{"this host is in no cluster (hint: to join one, `vipd token create` on a member prints the " +
			"command to run here; only if there is none yet, `vipd init` bootstraps one) [no_cluster]"}},
		"in no cluster, and called as a member": {func(s *Status) {
			s.Cluster, s.Holder, s.Node.State, s.VIP.Bound = Cluster{Claimant: "10.11.12.4"}, nil, StateBackup, false
		}, []string{"THIS HOST HAS LOST ITS DATA: 10.11.12.4 knows it as a member of a cluster (hint: " +
			"to let it join again, `vipd token create` on a member prints the command to run here) [data_lost]"}},
		"removed from its cluster": {func(s *Status) {
			s.Cluster, s.Holder, s.Node.State, s.VIP.Bound = Cluster{ID: "3f9c2b7e", Removed: true}, nil, StateBackup, false
		}, nil},
		"unhealthy, as the daemon warns already": {func(s *Status) {
			s.Diagnostics, s.Cluster.Members[0].Healthy = []Diagnostic{diag.NoSuccessor("vm1", "web fails")}, false
		}, []string{"this host keeps the VIPs, because no other member can take over: web fails [no_successor]"}},
		"the leader is heard, and does not answer": {
			func(s *Status) { s.unanswered(0) },
			[]string{"vm2 was just heard as the leader, but did not say in time whether it holds the VIPs (hint: " +
				"try again, or ask on vm2; `vipd doctor` measures packet loss) [holder_unknown]"},
		},
		"the leader is no longer heard": {func(s *Status) { s.unanswered(time.Second) }, []string{
			"nobody is known to hold the VIPs: vm2 leads, and does not say whether it holds [no_holder]",
			"vm2 is unreachable (hint: check that host, vipd on it, and the network) [member_unreachable]",
		}},
		"another machine answers beside another host": {func(s *Status) {
			s.Holder, s.Node.State, s.VIP.Bound = &Holder{Name: "vm2", Failure: "a conflict", FailureCode: string(diag.CodeAddressConflict)}, StateBackup, false
		}, []string{"vm2 holds, but a conflict [address_conflict]"}},
		"one voter": {
			func(s *Status) { s.Cluster.Members = s.Cluster.Members[:1] },
			[]string{"one voter: losing this host causes an outage (hint: join two more, or one for a pair or with a witness) [too_few_voters]"},
		},
		"the second one waits for a third": {
			func(s *Status) { s.Cluster.Members = s.Cluster.Members[:2]; s.Cluster.Members[1].Voter = false },
			[]string{"only one of the two members has a vote, and losing it causes an outage (hint: " +
				"add a third voter, and all have one: a host, any small machine with `vipd join --witness`, " +
				"or a store with `vipd witness add`; or make the two a pair with `vipd pair`) [too_few_voters]"},
		},
		"a third one waits for its vote": {
			func(s *Status) { s.Cluster.Members[2].Voter = false },
			[]string{"two members have a vote, and the loss of either stops the service until another one has caught " +
				"up and has its vote [too_few_voters]"},
		},
		"two voters": {
			func(s *Status) { s.Cluster.Members = s.Cluster.Members[:2] },
			[]string{"with two hosts that vote the loss of either stops the service (hint: add a third voter: " +
				"a host, any small machine with `vipd join --witness`, or a store with `vipd witness add`; " +
				"or make the two a pair with `vipd pair`) [too_few_voters]"},
		},
		"one host and a witness": {
			func(s *Status) { s.Cluster.Members[1].Witness, s.Cluster.Members = true, s.Cluster.Members[:2] },
			[]string{"with one host and a witness the loss of either stops the service (hint: add a host) [too_few_voters]"},
		},
		"two hosts and a witness": {func(s *Status) {
			m := &s.Cluster.Members[1]
			m.Witness, m.Able, m.Healthy, m.Reason = true, false, false, "a witness"
		}, nil},
		"the store of the witness is away": {
			func(s *Status) { s.Cluster.Witness.Trouble = "no answer" },
			[]string{"this host can't use the store of the witness: the VIPs stay where they are, but if another host is lost now, " +
				"nobody may hold them: no answer [witness_unusable]"},
		},
		"the store is away, and this host needs it": {
			func(s *Status) { s.Cluster.Witness.Trouble, s.Cluster.Witness.State = "no answer", WitnessDegraded },
			[]string{"this host can't use the store of the witness, and too few other hosts answer: " +
				"nobody can hold the VIPs until one of the two is fixed: no answer [witness_unusable]"},
		},
		"the witness is needed": {
			func(s *Status) { s.Cluster.Witness.State = WitnessDegraded },
			[]string{"since 2026-11-23 02:00:00 this host holds with the vote of the witness: if the store is lost as well, " +
				"nobody holds the VIPs (hint: bring the other host back) [witness_needed]"},
		},
		"the witness is lost": {
			func(s *Status) { s.Cluster.Witness.Lost, s.Cluster.Witness.Trouble = true, "it is gone" },
			[]string{"THE WITNESS IS LOST: its object was deleted or rolled back (hint: while all hosts are up, " +
				"run `vipd witness remove` and `vipd witness add azure://example/vipd`) [witness_lost]"},
		},
		"the witness is lost, and this host needs it": {
			func(s *Status) { s.Cluster.Witness.Lost, s.Cluster.Witness.State = true, WitnessDegraded },
			[]string{"THE WITNESS IS LOST, and too few other hosts answer: nobody can hold the VIPs until another " +
				"host is back (hint: then run `vipd witness remove` and `vipd witness add azure://example/vipd`) [witness_lost]"},
		},
		"the witness has promised its vote to a host that is not heard": {func(s *Status) {
			s.Cluster.Witness.Promised, s.Holder, s.Node.State, s.VIP.Bound, s.Cluster.Members[0].Leader = "vm2", nil, StateBackup, false, false
		}, []string{"this host cannot reach vm2, to which the witness has promised its vote: either vm2 holds the VIPs, " +
			"or vm2 is lost, and this host can take over 10 s later [no_leader]"}},
		"this host is paused": {func(s *Status) {
			s.Node.Paused, s.Cluster.Members[0].Paused, s.Cluster.Members[0].Healthy = true, true, false
		}, []string{"THIS HOST IS PAUSED and does not take over the VIPs (hint: `vipd resume` after the maintenance) [member_paused]"}},
		"forming one": {func(s *Status) {
			s.Cluster, s.Holder, s.Node.State, s.VIP.Bound = Cluster{Forming: "vm2 does not answer"}, nil, StateBackup, false
		}, []string{"this host is bootstrapping a cluster with the hosts in cluster.expect: vm2 does not answer [bootstrapping]"}},
		"a certificate that was renewed": {func(s *Status) { s.Trust.Ends = s.Time.AddDate(0, 0, 60) }, nil},
		"a certificate that was not": {
			func(s *Status) { s.Trust.Ends = s.Time.AddDate(0, 0, 59) },
			[]string{"the certificate of this host expires on 2027-01-21 and was not renewed (hint: `journalctl -u vipd` says why) [certificate_expiring]"},
		},
		"a certificate that has ended": {
			func(s *Status) { s.Trust.Ends = s.Time },
			[]string{"the certificate of this host has expired according to its clock, and is being replaced (hint: " +
				"is the clock right (`timedatectl`)? if this stays, `journalctl -u vipd` says why) [certificate_expired]"},
		},
		"a rotation under way": {func(s *Status) { s.Trust.Rotating = true }, nil},
		"a rotation that waits": {
			func(s *Status) { s.Trust.Rotating, s.Trust.Waiting = true, []string{"vm2", "vm3"} },
			[]string{"the certification authority is being replaced, and that waits for vm2, vm3 (hint: " +
				"start vipd there, or `vipd remove` those that will not return) [rotation_waiting]"},
		},
		"paused, in no cluster": {func(s *Status) {
			s.Cluster, s.Holder, s.Node.State, s.VIP.Bound, s.Node.Paused = Cluster{}, nil, StateBackup, false, true
		}, []string{
			"this host is in no cluster (hint: to join one, `vipd token create` on a member prints the command to run here; " +
				"only if there is none yet, `vipd init` bootstraps one) [no_cluster]",
			"THIS HOST IS PAUSED and does not take over the VIPs (hint: `vipd resume` after the maintenance) [member_paused]",
		}},
		"a member is paused": {func(s *Status) {
			m := &s.Cluster.Members[1]
			m.Paused, m.Able, m.Healthy, m.Reason = true, false, false, "paused by an operator"
		}, []string{"vm2 is paused (hint: `vipd resume vm2` after the maintenance) [member_paused]"}},
		"frozen": {
			func(s *Status) { s.Cluster.Frozen = &Frozen{By: "vm2", Time: at("02:58:30")} },
			[]string{"vm2 froze the cluster at 2026-11-23 02:58: the VIPs move only if their holder fails, is stopped, " +
				"or cannot hold at all (hint: `vipd thaw` ends it) [frozen]"},
		},
		"no quorum": {func(s *Status) {
			s.Cluster.Quorum.Reachable, s.Holder, s.Node.State, s.VIP.Bound, s.Cluster.Members[0].Leader = new(1), nil, StateBackup, false, false
		}, []string{
			"one voter can be reached and 2 are needed: nobody can hold the VIPs [no_quorum]",
			"no leader is known here: too few members reach each other, or an election is under way; members that this host cannot reach may have one [no_leader]",
		}},
		"a leader that does not hold": {func(s *Status) {
			s.Holder, s.Node.State, s.VIP.Bound, s.Cluster.Members[0].Why = nil, StateBackup, false, "leads, and does not hold: ineligible: all hosts are unhealthy"
		}, []string{"nobody is known to hold the VIPs: vm1 leads, and does not hold: ineligible: all hosts are unhealthy [no_holder]"}},
		"a leader in FAULT says why once": {func(s *Status) {
			m := &s.Cluster.Members[0]
			s.Holder, s.Node.State, s.Node.Reason, s.VIP.Bound = nil, StateFault, "no such link", false
			m.Healthy, m.Reason, m.Why = false, s.Node.Reason, "leads, and does not hold: unhealthy: no such link"
		}, []string{"nobody is known to hold the VIPs: vm1 leads, and does not hold: unhealthy: no such link [no_holder]"}},
		"a witness leads": {func(s *Status) {
			s.Holder, s.Node.State, s.Node.Witness, s.VIP.Bound, s.Cluster.Members[0].Witness = nil, StateBackup, true, false, true
			s.Cluster.Members[1].Why, s.Cluster.Members[2].Why = "unreachable for more than 500ms", "ineligible: no such link"
		}, []string{"nobody is known to hold the VIPs: vm2: unreachable for more than 500ms; vm3: ineligible: no such link [no_holder]"}},
		"a witness is the only member": {func(s *Status) {
			s.Holder, s.Node.State, s.Node.Witness, s.VIP.Bound, s.Cluster.Members[0].Witness = nil, StateBackup, true, false, true
			s.Cluster.Members = s.Cluster.Members[:1]
		}, []string{
			"nobody is known to hold the VIPs: all members are witnesses [no_holder]",
			"one voter: losing this host causes an outage (hint: join two more, or one for a pair or with a witness) [too_few_voters]",
		}},
		"another host starts the service": {func(s *Status) {
			s.Holder, s.Node.State, s.VIP.Bound = &Holder{Name: "vm2", Starting: Millis(12 * time.Second)}, StateBackup, false
		}, []string{"vm2 is still starting the service, so it may not be up yet [service_starting]"}},
		"another host can't start the service": {func(s *Status) {
			s.Holder, s.Node.State, s.VIP.Bound = &Holder{Name: "vm2", Failure: "the MASTER hook failed: exit status 1"}, StateBackup, false
		}, []string{"vm2 holds, but the MASTER hook failed: exit status 1 [holder_failing]"}},
		"quorum unknown": {func(s *Status) { s.Cluster.Quorum.Reachable = nil }, nil},
		"gate not armed": {
			func(s *Status) { s.Gate = Gate{Error: "no CAP_BPF"} },
			[]string{"the gate is not armed, so this host cannot become the leader: no CAP_BPF [gate_not_armed]"},
		},
		"fault": {
			func(s *Status) { s.Node.State, s.Node.Reason, s.VIP.Bound = StateFault, "appsvc", false },
			[]string{"this host is in FAULT: appsvc [host_fault]"},
		},
		"held but not bound": {func(s *Status) { s.VIP.Bound = false }, []string{"this host holds the lease but the VIPs are not bound [vips_not_bound]"}},
		"bound but not held": {
			func(s *Status) { s.Node.State, s.Lease.Held = StateBackup, false },
			[]string{"the VIPs are bound though this host does not hold them (the gate blocks their traffic) [vips_not_removed]"},
		},
		"hook failed": {
			func(s *Status) { s.Hooks.LastError = "exit status 3" },
			[]string{"the last run of the notify script (MASTER) failed: exit status 3 [hook_failed]"},
		},
		"hook still starting the service": {func(s *Status) {
			s.Hooks.Running, s.Hooks.Last, s.Hooks.LastError = StateMaster, s.Time.Add(-12*time.Second), "exit status 3"
		}, []string{"the notify script (MASTER) has been running since 2026-11-23 02:59:48, so the service may not be up yet [hook_slow]"}},
		"hook still stopping the service": {
			func(s *Status) { s.Hooks.Running, s.Hooks.Last = StateBackup, s.Time.Add(-1500*time.Millisecond) },
			[]string{"the notify script (BACKUP) has been running since 2026-11-23 02:59:58; the switchover waits for it [hook_slow]"},
		},
		"hook still running after a loss": {func(s *Status) {
			s.Node.State, s.VIP.Bound, s.Lease.Held, s.Hooks.Running, s.Hooks.Last = StateBackup, false, false, StateBackup, s.Time.Add(-1500*time.Millisecond)
		}, []string{"the notify script (BACKUP) has been running since 2026-11-23 02:59:58 [hook_slow]"}},
		"hook has just begun": {func(s *Status) { s.Hooks.Running, s.Hooks.Last = StateMaster, s.Time.Add(-time.Second) }, nil},
		"member unhealthy":    {func(s *Status) { s.Cluster.Members[2].Healthy = false }, []string{"vm3 is not healthy [member_unhealthy]"}},
		"member silent": {func(s *Status) {
			s.Cluster.Members[1].Contact = new(Millis(72345 * time.Millisecond))
			s.Cluster.Members[1].Healthy = false
		}, []string{"vm2 is unreachable (hint: check that host, vipd on it, and the network) [member_unreachable]"}},
		"member stopped": {func(s *Status) {
			s.Cluster.Members[1].Contact, s.Cluster.Members[1].Stopped, s.Cluster.Members[1].Healthy = new(Millis(time.Minute)), true, false
		}, []string{"vipd was stopped on vm2 (hint: `systemctl start vipd` there after the maintenance) [member_stopped]"}},
		"member heard a detect ago": {func(s *Status) { s.Cluster.Members[1].Contact = new(s.Cluster.Detect) }, nil},
		"itself unhealthy and in FAULT is said once": {func(s *Status) {
			s.Node.State, s.Node.Reason, s.VIP.Bound = StateFault, "appsvc: exit status 1", false
			s.Cluster.Members[0].Healthy, s.Cluster.Members[0].Reason = false, s.Node.Reason
		}, []string{"this host is in FAULT: appsvc: exit status 1 [host_fault]"}},
		"mixed versions": {func(s *Status) {
			s.Cluster.Members[1].Version, s.Cluster.Members[2].Version = "1.1.0", ""
		}, []string{"the members run different versions: 1.0.0 (vm1), 1.1.0 (vm2) [versions_differ]"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := well()
			test.change(&s)
			if d := cmp.Diff(test.want, labelled(s)); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
			s.later(time.Minute)
			if d := cmp.Diff(test.want, labelled(s)); d != "" && test.want != nil {
				t.Errorf("a minute later (-want +got):\n%s", d)
			}
		})
	}
}

// unanswered makes s the status of a standby whose query to the leader, last heard that long ago, has failed.
func (s *Status) unanswered(contact time.Duration) {
	s.Holder, s.Node.State, s.VIP.Bound, s.Lease.Held, s.Cluster.Quorum.Reachable = nil, StateBackup, false, false, nil
	s.Cluster.Members[0].Leader = false
	leader := &s.Cluster.Members[1]
	leader.Leader, leader.Contact, leader.Why = true, new(Millis(contact)), "leads, and does not say whether it holds"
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
	s.Diagnostics = make([]Diagnostic, 1, 8)
	s.Diagnostics[0] = diag.Uncoded("the disk is slow")
	s.Gate = Gate{Error: "the ingress filter was removed"}
	want := []string{"the disk is slow", "the gate is not armed, so this host cannot become the leader: the ingress filter was removed"}
	if d := cmp.Diff(want, s.Complete().Warnings); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	if d := cmp.Diff([]Diagnostic{diag.Uncoded("the disk is slow"), {}}, s.Diagnostics[:2]); d != "" {
		t.Errorf("the caller's list changed (-want +got):\n%s", d)
	}
}

func TestAFailedHookIsNamedOnce(t *testing.T) {
	s := Status{Hooks: Hooks{LastState: StateMaster, LastError: "exit status 1"}}
	if got := s.hookFindings(); len(got) != 1 {
		t.Errorf("findings %q, want that the script has failed", got)
	}
	s.Node.Backoff, s.Diagnostics = &Backoff{}, []Diagnostic{diag.NoSuccessor("", "the MASTER hook failed: exit status 1")}
	if got := s.hookFindings(); len(got) != 0 {
		t.Errorf("findings %q repeat a warning", got)
	}
}
