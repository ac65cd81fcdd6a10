package controltest

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// Drill implements control.Daemon. In the model a drill finishes immediately,
// with an outage of 30 ms, or 500 ms for a crash.
func (h *Host) Drill(ctx context.Context, o control.DrillOrder) (control.Drill, error) {
	unlock, err := h.lock(ctx)
	if err != nil {
		return control.Drill{}, err
	}
	defer unlock()
	c := h.cluster
	if err := h.needLeader(); err != nil {
		return control.Drill{}, err
	}
	if len(c.paused) > 0 {
		return control.Drill{}, &control.Error{
			Message: "a drill needs all members, and " + c.paused[0] + " is not ready: " + isPaused,
			Advice:  "run `vipd resume` there",
			Code:    control.CodeFailed,
		}
	}
	to, err := c.successor(o.Node)
	if err != nil {
		return control.Drill{}, err
	}
	d := control.Drill{Kind: o.Kind, By: "root on " + h.name, From: c.holder, Foretold: to, Why: "it is the best of the others (priority 100)"}
	if o.DryRun {
		return d, nil
	}
	d.Term = c.term
	d.Time = Now().Add(time.Duration(len(c.drills)) * time.Hour)
	outage := control.Millis(30 * time.Millisecond)
	watcher := ""
	if o.Kind == "crash" {
		outage = control.Millis(500 * time.Millisecond)
	}
	for _, name := range c.members {
		if name != d.From && name != to {
			watcher = name
		}
	}
	began := d
	c.giveOnOrder(to, "a drill: "+o.Kind)
	d.Over = true
	d.To = to
	d.Outage = &outage
	d.Whole = control.Millis(4 * time.Second)
	d.Unheld = new(control.Millis(4 * time.Millisecond))
	d.Steps = []control.DrillStep{
		{Host: d.From, What: "notify BACKUP", Took: control.Millis(12 * time.Millisecond)},
		{Host: to, What: "notify MASTER", Took: control.Millis(15 * time.Millisecond)},
	}
	d.Views = []control.DrillView{
		{
			Host: watcher, Target: "tcp://" + c.address + ":80", Asked: 400,
			Lost: int(outage.Duration() / (10 * time.Millisecond)), Outage: outage, Two: "no",
		},
	}
	if o.Back {
		c.giveOnOrder(d.From, "back after a drill")
		d.Back = d.From + " holds again"
	}
	c.drills = slices.Insert(c.drills, 0, d)
	return began, nil
}

// Drills implements control.Daemon.
func (h *Host) Drills(ctx context.Context) ([]control.Drill, error) {
	unlock, err := h.lock(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	return slices.Clone(h.cluster.drills), nil
}
