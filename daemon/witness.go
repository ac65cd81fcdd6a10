package daemon

import (
	"context"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hint"
)

// Witness queries every member's view of the witness concurrently.
func (a api) Witness(ctx context.Context) ([]control.WitnessView, error) {
	s, w := a.node.Status(), a.node.Witness.Status()
	if s.Cluster == "" || s.Removed {
		return nil, withExitCode(s.NoLeader())
	}
	if w.ID == "" {
		return nil, nil
	}
	hosts := slices.DeleteFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == w.ID })
	ctx, cancel := context.WithTimeout(ctx, peerQueryTimeout)
	defer cancel()
	views := make([]control.WitnessView, len(hosts))
	var wg sync.WaitGroup
	for i, m := range hosts {
		wg.Go(func() { views[i] = a.witnessView(ctx, m.Member) })
	}
	wg.Wait()
	return views, nil
}

func (a api) witnessView(ctx context.Context, of cluster.Member) control.WitnessView {
	w, err := a.node.WitnessOf(ctx, of.ID)
	if err != nil {
		return control.WitnessView{Name: of.Name, Missing: hint.Text(err)}
	}
	view := control.WitnessView{Name: of.Name}
	if seen := witnessStatus(w, time.Now()); seen != nil { // nil: that member has not heard of the witness yet
		view.Witness = *seen
	}
	return view
}

// witnessStatus converts what a host knows of the witness in a store; nil if there is none.
func witnessStatus(w cluster.WitnessStatus, now time.Time) *control.Witness {
	if w.ID == "" {
		return nil
	}
	status := control.Witness{
		Voter: w.Voter, State: control.WitnessCalm, Since: now.Add(-w.For), Write: control.Millis(max(0, w.Write)),
		Promised: w.Promised, Counter: w.Counter, Behind: w.Behind, Size: w.Size, Trouble: w.Trouble, Lost: w.Lost,
	}
	status.URL, status.Object = cutObject(w.URL)
	if w.Degraded {
		status.State = control.WitnessDegraded
	}
	if w.Contact >= 0 {
		status.Contact = new(control.Millis(w.Contact))
	}
	return &status
}

// showWitness adds the witness in a store to the status of the cluster. Among the members it has its
// URL in place of an address.
func showWitness(c *control.Cluster, of cluster.WitnessStatus, now time.Time) {
	w := witnessStatus(of, now)
	c.Witness = w
	for i := range c.Members {
		if m := &c.Members[i]; w != nil && m.ID == of.ID {
			m.Store, m.Address, m.Version, m.Contact, m.Why = w.URL, w.URL, "", w.Contact, "a witness, which votes and never holds"
		}
	}
}

// cutObject returns the URL of the store in which an object is, and the name of the object.
func cutObject(location string) (in, name string) {
	u, err := url.Parse(location)
	if err != nil {
		return location, ""
	}
	u.Path, name = path.Split(u.Path)
	u.Path = strings.TrimSuffix(u.Path, "/")
	return u.String(), name
}

// AddWitness adds a witness in an object store.
func (h *host) AddWitness(ctx context.Context, at control.WitnessPlace) error {
	if now := witnessStatus(h.node.Witness.Status(), time.Now()); now != nil && now.URL == at.URL && now.Voter && !now.Lost {
		return nil
	}
	return withExitCode(h.witness.add(ctx, at.URL))
}

// RemoveWitness takes the witness in a store out of the cluster.
func (h *host) RemoveWitness(ctx context.Context) error {
	if h.node.Witness.Status().ID == "" && h.node.Status().Cluster != "" {
		return nil
	}
	return withExitCode(h.node.Witness.Remove(ctx))
}
