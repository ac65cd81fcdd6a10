package drill

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/vip"
)

func TestADrillIsRunByAMemberThatHasNoPartInIt(t *testing.T) {
	for _, test := range []struct{ members, asked, before, after, want string }{
		{"vm1 vm2 vm3", "vm1", "vm1", "vm2", "vm3"},
		{"vm1 vm2 vm3", "vm2", "vm1", "vm2", "vm3"},
		{"vm1 vm2 vm3", "vm3", "vm1", "vm2", "vm3"},
		{"vm1 vm2 vm3 vm4 vm5", "vm1", "vm1", "vm3", "vm2"},
		{"vm1 vm2 vm3 vm4 vm5", "vm5", "vm1", "vm3", "vm5"},
		{"vm1 vm2", "vm1", "vm1", "vm2", "vm2"},
	} {
		s := cluster.Status{ID: "id-" + test.asked}
		for name := range strings.FieldsSeq(test.members) {
			s.Members = append(s.Members, cluster.MemberStatus{ID: "id-" + name, Name: name})
		}
		if got := Conductor(s, agent.Forecast{Before: test.before, After: test.after}); got != "id-"+test.want {
			t.Errorf("%+v: %s", test, got)
		}
	}
}

func TestWhetherTwoHostsAnsweredMayNotBeKnown(t *testing.T) {
	both := []string{"a", "b"}
	for _, test := range []struct {
		seen vip.Claimants
		err  error
		want string
	}{
		{vip.Claimants{Hosts: both}, nil, "no"},
		{vip.Claimants{Hosts: both, Together: true}, nil, "yes"},
		{vip.Claimants{Hosts: both[:1]}, nil, "not known: the network does not show which host has the VIP"},
		{vip.Claimants{}, errors.New("a router stands between"), "not known: a router stands between"},
	} {
		if got := haveTwoAnswered(test.seen, test.err); got != test.want {
			t.Errorf("%+v, %v: %s", test.seen, test.err, got)
		}
	}
}

func TestAWatchEndsWithoutItsConductor(t *testing.T) {
	s := New(Config{
		Settings: func() *config.Config { return new(config.Config) }, WatchProbe: health.Watch, WatchClaimants: vip.WatchClaimants,
	})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) })
	if err := s.beginWatch(ctx, "tcp://127.0.0.1:1", 30*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	select {
	case <-s.watching.Load().seen:
	case <-time.After(10 * time.Second):
		t.Error("it asks the service a hundred times a second, for ever")
	}
	cancel()
	running.Wait()
}

func TestEachStageOfAMoveHasAText(t *testing.T) {
	for s := agent.Preparing; s <= agent.Moving; s++ {
		if stageText(s) == "" {
			t.Errorf("a drill can't name the stage %s", s)
		}
	}
}

func TestTakeoversIncludeASuccessorThatDidNotKeepTheVIPs(t *testing.T) {
	const gaveUp = "vm2 did not keep the VIPs: vm2 handed over: a reason"
	for _, test := range []struct{ holders, to, successors, failure string }{
		{"vm1", "", "", ""},
		{"vm1", "vm2", "vm2", ""}, // the history lags
		{"vm1 vm1", "vm1", "", ""},
		{"vm1 vm2", "vm2", "vm2", ""},
		{"vm1 vm2 vm1", "vm2", "vm2", ""}, // vm1 has preempted after the start
		{"vm1 vm2 vm1", "vm1", "vm2", gaveUp},
		{"vm1 vm2 vm3", "vm3", "vm2 vm3", gaveUp},
		{"vm1 vm2 vm3 vm1", "vm1", "vm2 vm3", gaveUp},
	} {
		h := cluster.History{{To: "vm3", Term: 1}}
		for name := range strings.FieldsSeq(test.holders) {
			h = append(h, cluster.Change{From: h.Last().To, To: name, Term: h.Last().Term + 1, Planned: true, Reason: "a reason"})
		}
		successors, failure := takeovers(cluster.Drill{Term: 2, From: "vm1", To: test.to}, h)
		if strings.Join(successors, " ") != test.successors || failure != test.failure {
			t.Errorf("%+v: %q, %q", test, successors, failure)
		}
	}
}
