package simulate

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/api"
)

// The tests in this file check the contract of the control socket against real sessions.

// contract is a set of running daemons that belong to no cluster yet.
type contract struct {
	t     *testing.T
	world *world
}

func withDaemons(t *testing.T, p Profile, test func(context.Context, contract)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		p.Detect = 500 * time.Millisecond
		w := newWorld(1, p)
		for _, h := range w.hosts {
			h.boot()
		}
		defer w.stop()
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		test(ctx, contract{t, w})
	})
}

// vm returns the API of a host, counted from 1, once the effects of the previous command have spread.
func (c contract) vm(i int) *api.GroupServer {
	time.Sleep(3 * time.Second)
	return c.world.await(func() *vipd { return c.world.daemonOf(c.world.hosts[i-1]) }).operators
}

// form founds a cluster on vm1 and joins the other hosts.
func (c contract) form(ctx context.Context) {
	c.t.Helper()
	formed, err := c.vm(1).Init(ctx, control.Founding{})
	c.done("init", err)
	for i := 2; i <= len(c.world.hosts); i++ {
		_, err = c.vm(i).Join(ctx, "10.11.12.4", tokenIn(formed.JoinCommand))
		c.done("join", err)
	}
}

// isolate stops all hosts but vm1, which then has no leader.
func (c contract) isolate() {
	for _, h := range c.world.hosts[1:] {
		c.world.daemonOf(h).kill("loses power", true)
	}
}

func tokenIn(joinCommand string) string {
	_, token, _ := strings.Cut(joinCommand, "--token ")
	return strings.Fields(token)[0]
}

func (c contract) done(what string, err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%s: %v", what, err)
	}
}

func (c contract) refused(what string, err error, code int) {
	c.t.Helper()
	if err == nil || control.ErrorOf(err).Code != code {
		c.t.Errorf("%s: %v, want exit code %d", what, err, code)
	}
}

func (c contract) status(ctx context.Context, vm int) control.Status {
	c.t.Helper()
	s, err := c.vm(vm).Status(ctx)
	c.done("status", err)
	return s
}

func (c contract) holds(ctx context.Context, name string) {
	c.t.Helper()
	if l, err := c.vm(2).Leader(ctx); err != nil || l.Name != name {
		c.t.Errorf("the leader is %q (%v), want %s", l.Name, err, name)
	}
}

func TestTheContractOfInitAndJoin(t *testing.T) {
	withDaemons(t, Profile{Nodes: 3}, func(ctx context.Context, c contract) {
		_, err := c.vm(1).Leader(ctx)
		c.refused("leader without a cluster", err, control.CodeNoLeader)
		first, err := c.vm(1).Init(ctx, control.Founding{})
		c.done("init", err)
		again, err := c.vm(1).Init(ctx, control.Founding{})
		c.done("init again", err)
		want := control.Formed{Cluster: first.Cluster, Node: "vm1", Already: true, TTL: control.Millis(time.Hour), Uses: 2}
		if d := cmp.Diff(want, again, cmpopts.IgnoreFields(want, "JoinCommand")); d != "" || first.Already || first.JoinCommand == again.JoinCommand {
			t.Errorf("init: %+v, then (-want +got):\n%s", first, d)
		}
		token := tokenIn(first.JoinCommand)
		_, err = c.vm(2).Join(ctx, "10.11.12.6", token)
		c.refused("join a host that is no member", err, control.CodeFailed)
		for _, step := range []struct {
			vm               int
			peer, members    string
			pair             string
			waiting, already bool
		}{
			{2, "10.11.12.4", "vm1 vm2", "confirm", true, false},
			{2, "10.11.12.4:7600", "vm1 vm2", "confirm", false, true},
			{3, "10.11.12.5", "vm1 vm2 vm3", "", false, false},
			{2, "10.11.12.4", "vm1 vm2 vm3", "", false, true},
		} {
			got, err := c.vm(step.vm).Join(ctx, step.peer, token)
			c.done("join", err)
			want := control.Joined{
				Cluster: first.Cluster, Leader: "vm1", Members: strings.Fields(step.members),
				Pair: step.pair, Waiting: step.waiting, Already: step.already,
			}
			if d := cmp.Diff(want, got); d != "" {
				t.Errorf("%+v (-want +got):\n%s", step, d)
			}
			if step.waiting {
				_, err = c.world.hosts[0].session().operators.Transfer(ctx, control.Transfer{Node: "vm2"})
				c.refused("transfer to a member without a vote", err, control.CodeFailed)
			}
		}
	})
}

func TestTheContractOfTransferRemoveAndLeave(t *testing.T) {
	withDaemons(t, Profile{Nodes: 3}, func(ctx context.Context, c contract) {
		c.form(ctx)
		for _, step := range []struct{ to, want string }{{"vm2", "vm1 to vm2"}, {"vm2", "vm2 to vm2"}, {"", "vm2 to vm1"}} {
			m, err := c.vm(3).Transfer(ctx, control.Transfer{Node: step.to})
			if got := fmt.Sprint(m.From, " to ", m.To); err != nil || got != step.want {
				t.Errorf("transfer to %q: %s (%v), want %s", step.to, got, err, step.want)
			}
		}
		_, err := c.vm(3).Transfer(ctx, control.Transfer{Node: "vm9"})
		c.refused("transfer to an unknown host", err, control.CodeUsage)
		_, err = c.vm(2).Simulate(ctx, control.Suppose{Lose: []string{"vm9"}})
		c.refused("simulate the loss of an unknown host", err, control.CodeUsage)
		c.refused("remove an unknown host", c.vm(1).Remove(ctx, control.Removal{Node: "vm9"}), control.CodeUsage)
		c.refused("remove the holder", c.vm(2).Remove(ctx, control.Removal{Node: "vm1"}), control.CodeFailed)
		third := control.Removal{
			Node:      "vm3",
			TwoVoters: true,
		}
		c.done("remove the third voter", c.vm(1).Remove(ctx, third))
		c.done("leave", c.vm(1).Leave(ctx, control.Leaving{TwoVoters: true}))
		c.done("leave again", c.vm(1).Leave(ctx, control.Leaving{}))
		c.holds(ctx, "vm2")
		f, err := c.vm(2).Simulate(ctx, control.Suppose{Lose: []string{"vm2"}})
		if err != nil || f.Before != "vm2" || f.Why != "0 of 1 voters would be left, and 1 are needed" {
			t.Errorf("simulate the loss of the last member: %+v, %v", f, err)
		}
	})
}

func TestTheContractOfPauseAndFreeze(t *testing.T) {
	withDaemons(t, Profile{Nodes: 3}, func(ctx context.Context, c contract) {
		c.refused("freeze without a cluster", c.vm(1).Freeze(ctx), control.CodeFailed)
		c.done("pause without a cluster", c.vm(2).Pause(ctx, control.Target{}))
		c.form(ctx)
		c.done("pause another host", c.vm(2).Pause(ctx, control.Target{Node: "vm3"}))
		c.refused("pause an unknown host", c.vm(2).Pause(ctx, control.Target{Node: "vm9"}), control.CodeUsage)
		for _, to := range []string{"vm2", ""} {
			_, err := c.vm(1).Transfer(ctx, control.Transfer{Node: to})
			c.refused("transfer while the others are paused", err, control.CodeFailed)
		}
		c.done("pause the holder, which nobody can relieve", c.vm(1).Pause(ctx, control.Target{}))
		c.holds(ctx, "vm1")
		c.done("resume", c.vm(2).Resume(ctx, control.Target{}))
		c.holds(ctx, "vm2")
		for _, paused := range []bool{true, false, false} {
			if got := c.status(ctx, 1).Node.Paused; got != paused {
				t.Errorf("paused: %t, want %t", got, paused)
			}
			c.done("resume from another host", c.vm(2).Resume(ctx, control.Target{Node: "vm1"}))
		}

		c.done("thaw what is not frozen", c.vm(1).Thaw(ctx))
		c.done("freeze", c.vm(1).Freeze(ctx))
		c.done("freeze again", c.vm(2).Freeze(ctx))
		if frozen := c.status(ctx, 3).Cluster.Frozen; frozen == nil || frozen.By != "vm1" {
			t.Errorf("frozen: %+v, want by vm1", frozen)
		}
		_, err := c.vm(1).Transfer(ctx, control.Transfer{Node: "vm1"})
		c.refused("transfer while frozen", err, control.CodeFailed)
		c.done("thaw", c.vm(2).Thaw(ctx))
		_, err = c.vm(1).Transfer(ctx, control.Transfer{Node: "vm1", Hasty: true})
		c.done("transfer after that", err)
		c.holds(ctx, "vm1")
	})
}

func TestTheContractOfTokens(t *testing.T) {
	withDaemons(t, Profile{Nodes: 3}, func(ctx context.Context, c contract) {
		once := control.TokenUse{TTL: control.Millis(10 * time.Minute), Uses: 1}
		create := func(vm int) control.NewToken {
			made, err := c.vm(vm).CreateToken(ctx, once)
			c.done("create a token", err)
			return made
		}
		join := func(vm int, token string) error {
			_, err := c.vm(vm).Join(ctx, "10.11.12.4", token)
			return err
		}
		_, err := c.vm(1).CreateToken(ctx, once)
		c.refused("create a token without a cluster", err, control.CodeFailed)
		_, err = c.vm(1).Init(ctx, control.Founding{})
		c.done("init", err)
		used := create(1)
		c.refused("join without a token", join(2, ""), control.CodeFailed)
		c.done("join", join(2, used.Text))
		c.done("join again, without a token", join(2, ""))
		c.refused("join with a used token", join(3, used.Text), control.CodeFailed)

		revoked := create(2)
		c.refused("revoke an unknown token", c.vm(2).RevokeToken(ctx, "token9"), control.CodeUsage)
		c.done("revoke", c.vm(2).RevokeToken(ctx, revoked.ID))
		c.done("revoke again", c.vm(2).RevokeToken(ctx, revoked.ID))
		c.refused("join with a revoked token", join(3, revoked.Text), control.CodeFailed)
		known, err := c.vm(2).Tokens(ctx)
		if err != nil || len(known) != 3 || known[0].ID != revoked.ID || !known[0].Revoked || known[1].ID != used.ID || known[1].Left != 0 {
			t.Errorf("tokens: %+v, %v", known, err)
		}

		old, before := create(2), c.status(ctx, 1).Trust.Authority
		c.done("rotate", c.vm(2).Rotate(ctx))
		if c.status(ctx, 1).Trust.Authority == before {
			t.Error("rotate has kept the CA")
		}
		c.refused("join with a token of the old CA", join(3, old.Text), control.CodeFailed)
	})
}

func TestTheContractOfAWitness(t *testing.T) {
	withDaemons(t, Profile{Nodes: 2, Stored: true}, func(ctx context.Context, c contract) {
		place := control.WitnessPlace{URL: "simulated://store"}
		c.refused("add a witness without a cluster", c.vm(1).AddWitness(ctx, place), control.CodeFailed)
		c.form(ctx)
		if views, err := c.vm(2).Witness(ctx); err != nil || len(views) != 0 {
			t.Errorf("without a witness: %+v, %v", views, err)
		}
		c.done("add a witness", c.vm(2).AddWitness(ctx, place))
		c.done("add it again", c.vm(1).AddWitness(ctx, place))
		c.refused("add another", c.vm(1).AddWitness(ctx, control.WitnessPlace{URL: "simulated://another"}), control.CodeFailed)
		if views, err := c.vm(1).Witness(ctx); err != nil || len(views) != 2 || !strings.HasPrefix(views[1].URL, place.URL) {
			t.Errorf("with a witness: %+v, %v", views, err)
		}
		if !c.status(ctx, 2).Cluster.Members[1].Voter {
			t.Error("the second host has no vote")
		}
		c.done("remove it", c.vm(2).RemoveWitness(ctx))
		c.done("remove it again", c.vm(2).RemoveWitness(ctx))
	})
}

func TestTheContractWithoutALeader(t *testing.T) {
	withDaemons(t, Profile{Nodes: 3}, func(ctx context.Context, c contract) {
		c.form(ctx)
		c.isolate()
		vm := c.vm(1)
		_, leader := vm.Leader(ctx)
		_, transfer := vm.Transfer(ctx, control.Transfer{})
		_, simulate := vm.Simulate(ctx, control.Suppose{})
		_, token := vm.CreateToken(ctx, control.TokenUse{TTL: control.Millis(time.Minute), Uses: 1})
		for what, err := range map[string]error{
			"leader": leader, "transfer": transfer, "simulate": simulate, "token create": token, "token revoke": vm.RevokeToken(ctx, "token1"),
			"remove": vm.Remove(ctx, control.Removal{Node: "vm2"}), "freeze": vm.Freeze(ctx), "thaw": vm.Thaw(ctx), "rotate": vm.Rotate(ctx),
		} {
			c.refused(what, err, control.CodeNoLeader)
		}
		// Each host has to try the store before the leader is asked.
		c.refused("witness add", vm.AddWitness(ctx, control.WitnessPlace{URL: storeURL}), control.CodeFailed)
		c.done("pause", vm.Pause(ctx, control.Target{}))
		c.done("resume", vm.Resume(ctx, control.Target{}))
		c.done("set the log level", vm.SetLogLevel(ctx, control.LogLevel{Level: "debug"}))
		if l, err := vm.LogLevel(ctx); err != nil || l.Level != "debug" {
			t.Errorf("log level: %+v, %v", l, err)
		}
	})
}
