package controltest

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// Witness implements control.Daemon.
func (h *Host) Witness(ctx context.Context) ([]control.WitnessView, error) {
	unlock, err := h.lock(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	c := h.cluster
	if !c.has(h.name) {
		return nil, noMember(control.CodeNoLeader)
	}
	var views []control.WitnessView
	if w := c.witnessStatus(); w != nil {
		for _, name := range c.members {
			views = append(views, control.WitnessView{Name: name, Witness: *w})
		}
	}
	return views, nil
}

// witnessStatus returns what all members know of the witness in a store; nil if there is none.
func (c *Cluster) witnessStatus() *control.Witness {
	if c.witness == "" {
		return nil
	}
	w := control.Witness{
		URL: c.witness, Voter: true, State: control.WitnessCalm, Since: Now(), Counter: 7,
		Contact: new(control.Millis(12 * time.Second)), Write: control.Millis(41 * time.Millisecond),
	}
	if c.cut {
		w.Trouble = "no route to host"
	}
	return &w
}

// AddWitness implements control.Daemon.
func (h *Host) AddWitness(ctx context.Context, at control.WitnessPlace) error {
	unlock, err := h.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	c := h.cluster
	if err := h.needLeader(); err != nil {
		return err
	}
	switch {
	case c.witness == at.URL:
		return nil
	case c.witness != "":
		return &control.Error{
			Message: "the cluster has a witness in " + c.witness + " already",
			Advice:  "`vipd witness remove` first", Code: control.CodeFailed,
		}
	case len(c.members) < 2:
		return &control.Error{
			Message: "a witness helps two hosts or more, and this cluster has one",
			Advice:  "let another host join first: `vipd token create` prints the command to run there", Code: control.CodeFailed,
		}
	}
	c.witness = at.URL
	c.promoteMembers()
	return nil
}

// RemoveWitness implements control.Daemon.
func (h *Host) RemoveWitness(ctx context.Context) error {
	unlock, err := h.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := h.needLeader(); err != nil {
		return err
	}
	h.cluster.witness = ""
	return nil
}
