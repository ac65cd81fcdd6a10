package simulate

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// defaultPair returns two hosts with a named group, which an operator only joins.
func defaultPair() Profile {
	p := pairOf(pair.Confirm)
	p.Unchosen = true
	return p
}

// hasVoters reports whether the first host counts that many voters, and is a pair in a mode, or none for "".
func (r *rig) hasVoters(want int, mode pair.Mode) bool {
	d := r.vm1.session()
	if d == nil {
		return false
	}
	voters := 0
	for _, m := range d.node.Status().Members {
		if m.Voter {
			voters++
		}
	}
	return voters == want && d.pairMode() == mode
}

// joinSecond joins another host to a cluster of one.
func (r *rig) joinSecond() {
	r.vm2 = r.addHost("vm2")
	r.must(r.join(r.vm2, r.vm1.session()))
}

// writeWitness puts a witness.url into all files, and reloads.
func (r *rig) writeWitness(url string) {
	for _, h := range r.hosts {
		h.rewrites(func(c *config.Config) { c.Witness.URL = url })
		h.reloads(r.t)
	}
}

func TestDefaultPairSwitchesOverAtACleanStop(t *testing.T) {
	staged(t, defaultPair(), invStopIsSwitchover, (*nemesis).stopHolder)
	fenced := defaultPair()
	fenced.Fenced = true
	fenced.Agent = true
	staged(t, fenced, invStopIsSwitchover, (*nemesis).stopHolder)
}

func TestDefaultPairSwitchesOverAfterAFailedCheck(t *testing.T) {
	wired(t, Profile{Nodes: 2, Pair: pair.Confirm, Unchosen: true}, func(r *rig) {
		r.vm1.unhealthy.Store(true)
		r.awaitService(r.vm2)
	})
}

func TestDefaultPairWaitsForAConfirmationAfterACrash(t *testing.T) {
	staged(t, defaultPair(), invPairWaits, func(n *nemesis, h *host) { n.loseHolder(h, failures[0]) })
}

func TestDefaultPairGetsAThirdVoteWithoutAnOutage(t *testing.T) {
	staged(t, defaultPair(), invPairGrows, func(n *nemesis, _ *host) { n.growCalmly(n.addThirdHost()) })
	staged(t, defaultPair(), invPairGrows, func(n *nemesis, _ *host) { n.growCalmly(n.addStoredWitness) })
}

// Each change of the members takes detect. Three hosts need two additions and two promotions, whenever the third comes.
func TestDefaultPairDoesNotDelayAThirdHost(t *testing.T) {
	for name, c := range map[string]struct {
		pause    time.Duration
		together bool
		steps    int
	}{
		"at the same moment": {together: true, steps: 3},
		"right afterwards":   {steps: 3},
		"a minute later":     {pause: time.Minute, steps: 2},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 1}, func(r *rig) {
				second := r.addHost("vm2")
				third := r.addHost("vm3")
				time.Sleep(2 * r.detect)
				var joins sync.WaitGroup
				joins.Go(func() { _ = r.join(second, r.vm1.session()) }) // the voters show a failure
				if !c.together {
					joins.Wait()
					time.Sleep(c.pause)
				}
				joins.Go(func() { _ = r.join(third, r.vm1.session()) })
				r.within(time.Duration(c.steps)*r.detect+r.detect/2, "three hosts vote", func() bool { return r.hasVoters(3, "") })
				joins.Wait()
				r.throughout(10*r.detect, "three hosts vote", func() bool { return r.hasVoters(3, "") })
			})
		})
	}
}

// With many groups or a slow disk, the second host's join itself takes seconds.
func TestDefaultPairWaitsForAThirdHostFromTheEndOfTheSecondsJoin(t *testing.T) {
	wired(t, Profile{Nodes: 1, Groups: true}, func(r *rig) {
		joinSecond := r.addThirdHost()
		time.Sleep(4 * r.detect)
		r.hosts[1].disk.set(diskFaults{delay: 500 * time.Millisecond})
		joinSecond()
		r.throughout(time.Second, "there is no casting vote", func() bool { return r.vm1.session().node.Witness.Status().ID == "" })
	}, func(h *host) { h.world.group.allMayHold() })
}

func TestDefaultPairAdmitsAThirdHostWhileItForms(t *testing.T) {
	for pause := 1500 * time.Millisecond; pause < 9*time.Second; pause += time.Second {
		wired(t, Profile{Nodes: 1, Groups: true}, func(r *rig) {
			joinSecond := r.addThirdHost()
			time.Sleep(4 * r.detect)
			joinSecond()
			longestOutage := r.watchOutages()
			time.Sleep(pause)
			joinThird := r.addThirdHost()
			r.await(r.hosts[2].session)
			joinThird()
			r.checkGrown()
			if outage := longestOutage(); outage > r.detect/10 {
				r.t.Errorf("a third host after %s causes an outage of %s", pause, outage)
			}
		}, func(h *host) { h.world.group.allMayHold() })
	}
}

func TestDefaultPairGivesWayToTheFileOnce(t *testing.T) {
	for url, mode := range map[string]pair.Mode{pair.Confirm.URL(): pair.Confirm, pair.Available.URL(): pair.Available, storeURL: ""} {
		wired(t, Profile{Nodes: 2, Pair: pair.Confirm, Unchosen: true}, func(r *rig) {
			r.pairing.want(mode)
			r.writeWitness(url)
			if said := r.says(r.vm1, diag.CodeWitnessIgnored); said.Code != "" {
				r.t.Errorf("%s: %+v", url, said)
			}
			isChosen := func() bool { return r.hasVoters(3, mode) && !r.vm1.session().node.Witness.IsDefault() }
			r.within(time.Minute, url+" is in force", isChosen)
			r.writeWitness(storeURL + "/other")
			r.throughout(time.Minute, url+" stays in force", func() bool { return isChosen() && r.says(r.vm1, diag.CodeWitnessIgnored).Code != "" })
		})
	}
}

func TestDefaultPairLeavesTheChoiceToTheFileOfAJoiningHost(t *testing.T) {
	wired(t, Profile{Nodes: 1}, func(r *rig) {
		second := r.addHost("vm2", writing(func(c *config.Config) { c.Witness.URL = pair.Available.URL() }))
		token, _, err := r.vm1.session().node.PKI.CreateToken(r.t.Context(), cluster.Use{TTL: time.Hour, Uses: 1})
		r.must(err)
		joined, err := second.session().operators.Join(r.t.Context(), r.vm1.address, token)
		if err != nil || joined.Pair != string(pair.Available) || joined.Waiting || joined.PairFailure != "" {
			r.t.Errorf("got %+v, %v", joined, err)
		}
	})
}

func TestDefaultPairNeverReplacesACommand(t *testing.T) {
	for _, pause := range []time.Duration{0, 1900 * time.Millisecond, 2100 * time.Millisecond, 5 * time.Second} {
		wired(t, Profile{Nodes: 1}, func(r *rig) {
			r.joinSecond()
			time.Sleep(pause)
			r.must(r.vm2.session().setMode(r.t.Context(), pair.Available))
			r.throughout(10*r.detect, "the mode is available", func() bool { return r.hasVoters(3, pair.Available) })
		})
	}
}

func TestDefaultPairStaysOff(t *testing.T) {
	wired(t, Profile{Nodes: 2, Pair: pair.Confirm, Unchosen: true}, func(r *rig) {
		r.pairing.want("")
		r.must(r.vm1.session().operators.RemoveWitness(r.t.Context()))
		r.throughout(10*r.detect, "only the hosts vote", func() bool { return r.hasVoters(2, "") })
	})
}

func TestDefaultPairFormsAlthoughTheFirstHostLosesItsPower(t *testing.T) {
	for pause := time.Second; pause < 8*time.Second; pause += time.Second {
		wired(t, Profile{Nodes: 1}, func(r *rig) {
			r.joinSecond()
			time.Sleep(pause)
			r.vm1.cutPower("loses its power")
			r.vm1.boot()
			r.within(time.Minute, "the hosts are a pair, and one serves", func() bool { return r.hasVoters(3, pair.Confirm) && r.serving(true) != nil })
		})
	}
}

func TestDefaultPairIsNotFormedOfOtherClusters(t *testing.T) {
	t.Run("allow_two_voters", func(t *testing.T) {
		wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
			r.throughout(10*r.detect, "only the hosts vote", func() bool { return r.hasVoters(2, "") })
		})
	})
	t.Run("three hosts less one", func(t *testing.T) {
		wired(t, Profile{Nodes: 3}, func(r *rig) {
			r.mu.Lock()
			r.ledger.begins(r.vm3.ids...)
			r.mu.Unlock()
			r.must(r.vm3.session().operators.Leave(context.Background(), control.Leaving{TwoVoters: true}))
			r.within(r.detect, "two hosts vote", func() bool { return r.hasVoters(2, "") })
			r.throughout(10*r.detect, "two hosts vote", func() bool { return r.hasVoters(2, "") })
		})
	})
	t.Run("bootstrapped by 0.9.0", func(t *testing.T) {
		wired(t, Profile{Nodes: 1}, func(r *rig) {
			r.bootstrapAsBefore()
			r.joinSecond()
			r.throughout(10*r.detect, "the second host waits for its vote", func() bool { return r.hasVoters(1, "") })
		})
	})
}

// bootstrapAsBefore makes a cluster of one host look as if 0.9.0 had bootstrapped it.
func (r *rig) bootstrapAsBefore() {
	boot := r.vm1.attend()
	r.vm1.cutPower("is switched off")
	r.vm1.disk.forgetDefault()
	boot()
	r.awaitService(r.vm1)
}

// forgetDefault removes the record of the witness from the cluster's first state.
func (d *disk) forgetDefault() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for index, entry := range d.data.logs {
		var c struct {
			Found json.RawMessage `json:"found"`
		}
		if entry.Type == raft.LogCommand && json.Unmarshal(entry.Data, &c) == nil && c.Found != nil {
			entry.Data = []byte(`{"found":` + string(withoutFields(c.Found, "witness")) + "}")
			d.data.logs[index] = entry
		}
	}
}

func withoutFields(object []byte, names ...string) []byte {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(object, &fields); err != nil {
		panic(err)
	}
	maps.DeleteFunc(fields, func(name string, _ json.RawMessage) bool { return slices.Contains(names, name) })
	rest, err := json.Marshal(fields)
	if err != nil {
		panic(err)
	}
	return rest
}
