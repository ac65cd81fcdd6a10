package simulate

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// maintenanceStates are the rows of the table. In each, vm1 holds or has held last, vm2 is a standby and vm3 a witness.
var maintenanceStates = []struct {
	name  string
	enter func(*rig)
}{
	{"normal", func(*rig) {}},
	{"paused", func(r *rig) { r.must(r.vm2.session().operators.Pause(r.t.Context(), control.Target{})) }},
	{"frozen", func(r *rig) { r.must(r.vm1.session().operators.Freeze(r.t.Context())) }},
	{"stopped", (*rig).stopService},
	{"unmanaged", (*rig).runCopyByHand},
	{"stopped-and-unmanaged", func(r *rig) { r.stopService(); r.runCopyByHand() }},
	{"back-off", func(r *rig) {
		r.vm2.units.systemd.Break(r.vm2.unitNames()[1], true)
		_, _ = r.vm1.session().operators.Transfer(r.t.Context(), control.Transfer{Node: "vm2"}) // it fails, and vm1 holds again
		r.vm2.units.systemd.Break(r.vm2.unitNames()[1], false)
		r.awaitService(r.vm1)
	}},
}

// thirdIsWitness makes vm3 a witness, whose file has no timeouts for a service.
func thirdIsWitness(h *host) {
	if h.settings.Preempt = false; h.name == "vm3" {
		h.settings.Node.Witness = true
		h.rewrites(func(c *config.Config) { c.Hooks, c.Grace = hooks.Config{}, 0 })
	}
}

func (r *rig) stopService() { r.must(r.vm1.session().operators.StopService(r.t.Context())) }

// runCopyByHand unmanages vm2, and starts a unit there.
func (r *rig) runCopyByHand() {
	r.must(r.vm2.session().operators.UnmanageService(r.t.Context()))
	r.vm2.units.systemd.Queue(r.vm2.unitNames()[1], true)
}

// maintenanceCommands are the columns of the table.
var maintenanceCommands = []struct {
	name string
	run  func(context.Context, *vipd) error
}{
	{"pause", func(ctx context.Context, d *vipd) error { return d.operators.Pause(ctx, control.Target{}) }},
	{"resume", func(ctx context.Context, d *vipd) error { return d.operators.Resume(ctx, control.Target{}) }},
	{"freeze", func(ctx context.Context, d *vipd) error { return d.operators.Freeze(ctx) }},
	{"thaw", func(ctx context.Context, d *vipd) error { return d.operators.Thaw(ctx) }},
	{"transfer", func(ctx context.Context, d *vipd) error {
		_, predicted := d.operators.Transfer(ctx, control.Transfer{DryRun: true})
		_, err := d.operators.Transfer(ctx, control.Transfer{})
		if fmt.Sprint(predicted) != fmt.Sprint(err) {
			return fmt.Errorf("%w; but --dry-run says: %w", err, predicted)
		}
		return err
	}},
	{"service stop", func(ctx context.Context, d *vipd) error { return d.operators.StopService(ctx) }},
	{"service start", func(ctx context.Context, d *vipd) error { return d.operators.StartService(ctx) }},
	{"service unmanage", func(ctx context.Context, d *vipd) error { return d.operators.UnmanageService(ctx) }},
}

// memberReason matches a text that may have the time at which a back-off ends.
var memberReason = regexp.MustCompile(`unhealthy: .*`)

// The files in testdata/maintenance say what each command does in each state, on each kind of member. The table in
// docs/operations.md is their short form. A unit takes 2.5 s to stop.
func TestMaintenanceTable(t *testing.T) {
	tier.Verify(t)
	for _, state := range maintenanceStates {
		t.Run(state.name, func(t *testing.T) {
			var table strings.Builder
			roles := []string{"holder", "standby", "witness"}
			cells := len(maintenanceCommands) * len(roles)
			for cell := 0; cell < cells && !t.Failed(); { // a cluster serves until a command has changed its state
				wired(t, Profile{Nodes: 3, Units: true}, func(r *rig) {
					r.vm1.touchUnits()
					r.vm2.touchUnits()
					state.enter(r)
					time.Sleep(time.Second)
					before := r.maintenanceState()
					if cell == 0 {
						time.Sleep(2 * r.detect) // for the hosts' reports
						fmt.Fprintf(&table, "before: %s\n%s", before, r.maintenanceStatus())
					}
					for after := before; after == before && cell < cells; cell++ {
						command, i := maintenanceCommands[cell/len(roles)], cell%len(roles)
						if i == 0 {
							table.WriteString("\n")
						}
						fmt.Fprintf(&table, "vm%d (%s)# vipd %s\n%s", i+1, roles[i], command.name, r.answer(r.hosts[i], command.run))
						time.Sleep(time.Second)
						if after = r.maintenanceState(); after != before {
							fmt.Fprintf(&table, "  then: %s\n", after)
						}
					}
				}, thirdIsWitness)
			}
			testkit.Golden(t, "testdata/maintenance/"+state.name+".txt", memberReason.ReplaceAllString(table.String(), "unhealthy: REASON"))
		})
	}
}

// answer runs a command while vm1 is slow to stop, and returns its waits and its error.
func (r *rig) answer(h *host, command func(context.Context, *vipd) error) string {
	r.vm1.units.systemd.Slow(r.vm1.unitNames()[1], 2500*time.Millisecond)
	var text strings.Builder
	ctx, end := control.BeginProgress(control.WithProgress(r.t.Context(), func(what string) {
		fmt.Fprintf(&text, "  waiting for %s\n", what)
	}), "SOMETHING THAT IT DOES NOT NAME")
	err := command(ctx, h.session())
	end()
	r.vm1.units.systemd.Slow(r.vm1.unitNames()[1], 0)
	if err != nil {
		fmt.Fprintf(&text, "  fails: %s\n  hint: %s\n", control.ErrorOf(err).Message, control.ErrorOf(err).Advice)
	}
	return text.String()
}

// maintenanceState says who holds, where units run, and which orders are in effect.
func (r *rig) maintenanceState() string {
	s := r.vm3.status(r.t)
	facts := []string{cmp.Or(s.Holder, &control.Holder{Name: "nobody"}).Name + " holds"}
	add := func(is bool, fact string) {
		if is {
			facts = append(facts, fact)
		}
	}
	add(s.Cluster.Frozen != nil, "frozen")
	add(s.Stopped(), "stopped")
	for _, h := range r.hosts {
		own := h.status(r.t)
		add(!own.Node.Witness && !h.unitsRest(), h.name+" runs the service")
		add(own.Node.Paused, h.name+" paused")
		add(slices.ContainsFunc(own.Diagnostics, func(d diag.Diagnostic) bool {
			return d.Code == diag.CodeServiceUnmanaged && !strings.HasPrefix(d.Text, "on ")
		}), h.name+" unmanaged")
		add(own.Node.Backoff != nil, h.name+" in a back-off")
	}
	return strings.Join(facts, ", ")
}

// maintenanceStatus returns what the status says about the stop and about a failover, which is the same on all hosts.
func (r *rig) maintenanceStatus() string {
	var all []string
	for _, h := range r.hosts {
		text := ""
		if d := r.says(h, diag.CodeServiceStopped); d.Code != "" {
			text = "  status: " + d.Text + "\n  hint: " + d.Hint + "\n"
		}
		f := h.status(r.t).Failover
		text += "  failover: " + f.State + "\n"
		for _, d := range f.Reasons {
			text += "    " + d.Text + "\n"
		}
		all = append(all, text)
	}
	if len(slices.Compact(all)) > 1 {
		r.t.Errorf("the hosts disagree: %q", all)
	}
	return all[0]
}

func TestLeaveSaysThatThePeerHasNoVote(t *testing.T) {
	wired(t, alone, func(r *rig) {
		r.bootstrapAsBefore()
		r.joinSecond()
		time.Sleep(2 * r.detect)
		err := r.vm1.session().operators.Leave(r.t.Context(), control.Leaving{})
		if err == nil || err.Error() != "vm2 can't take over: has no vote yet" {
			r.t.Errorf("the command ends with %v", err)
		}
	})
}

func TestServiceStopEndsWhenAStartOvertakesIt(t *testing.T) {
	wired(t, alone, func(r *rig) {
		d := r.vm1.session()
		r.vm1.units.systemd.Slow(r.vm1.unitNames()[1], 3*time.Second)
		ended := make(chan error, 1)
		go func() { ended <- d.operators.StopService(r.t.Context()) }()
		time.Sleep(time.Second)
		r.must(d.node.Orders.SetHalted(r.t.Context(), false))
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "has ended the stop") {
			r.t.Errorf("the command ends with %v", err)
		}
	})
}
