package controltest

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// Init implements control.Daemon.
func (h *Host) Init(ctx context.Context, f control.Founding) (control.Formed, error) {
	unlock, err := h.lock(ctx)
	if err != nil {
		return control.Formed{}, err
	}
	defer unlock()
	formed := control.Formed{Cluster: ClusterID, Node: h.name, TokenUse: initUse(f)}
	if h.cluster.has(h.name) {
		if err := h.cluster.needLeader(); err != nil {
			return control.Formed{}, err
		}
		formed.Already = true
		formed.JoinCommand = h.newToken(initUse(f)).JoinCommand
		return formed, nil
	}
	if len(h.cluster.members) > 0 {
		return control.Formed{}, &control.Error{Message: "the model has one cluster only", Code: control.CodeFailed}
	}
	h.cluster.members = []string{h.name}
	h.cluster.promoteMembers()
	h.cluster.give(h.name, "the first holder")
	formed.JoinCommand = h.newToken(initUse(f)).JoinCommand
	return formed, nil
}

// Join implements control.Daemon.
func (h *Host) Join(ctx context.Context, peer, token string) (control.Joined, error) {
	unlock, err := h.lock(ctx)
	if err != nil {
		return control.Joined{}, err
	}
	defer unlock()
	c := h.cluster
	already := c.has(h.name)
	if !already {
		if !c.memberAt(peer) {
			return control.Joined{}, &control.Error{
				Message: peer + ":7600: the remote host belongs to no cluster",
				Advice: "name a host that is a member, as the one on which the token was made; " +
					"if it is one, install the same version of vipd on all hosts",
				Code: control.CodeFailed,
			}
		}
		if err := c.needLeader(); err != nil {
			return control.Joined{}, err
		}
		if err := c.use(token); err != nil {
			return control.Joined{}, err
		}
		c.members = append(c.members, h.name)
		c.promoteMembers()
	}
	waiting := !slices.Contains(c.voters, h.name)
	return control.Joined{Cluster: ClusterID, Leader: c.holder, Members: slices.Clone(c.members), Already: already, Waiting: waiting}, nil
}

func (c *Cluster) memberAt(peer string) bool {
	address, _, _ := strings.Cut(peer, ":")
	return slices.ContainsFunc(c.hosts, func(h *Host) bool { return h.address == address && c.has(h.name) })
}

// Leave implements control.Daemon.
func (h *Host) Leave(ctx context.Context, _ control.Leaving) error {
	unlock, err := h.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	c := h.cluster
	if !c.has(h.name) {
		return nil
	}
	if slices.Equal(c.voters, []string{h.name}) {
		return &control.Error{
			Message: "this host is the last member",
			Advice:  "to dissolve the cluster, stop vipd and empty the data directory",
			Code:    control.CodeFailed,
		}
	}
	if c.holder == h.name {
		c.giveOnOrder(c.other(), h.name+" leaves the cluster")
	}
	c.drop(h.name)
	return nil
}

// Remove implements control.Daemon.
func (h *Host) Remove(ctx context.Context, r control.Removal) error {
	unlock, err := h.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := h.needLeader(); err != nil {
		return err
	}
	if err := h.cluster.needMember(r.Node); err != nil {
		return err
	}
	if h.cluster.holder == r.Node {
		return &control.Error{Message: r.Node + " holds the VIPs now", Advice: "run `vipd transfer` first, or `vipd leave` on it", Code: control.CodeFailed}
	}
	if !r.DryRun {
		h.cluster.drop(r.Node)
	}
	return nil
}

// Transfer implements control.Daemon.
func (h *Host) Transfer(ctx context.Context, t control.Transfer) (control.Moved, error) {
	unlock, err := h.lock(ctx)
	if err != nil {
		return control.Moved{}, err
	}
	defer unlock()
	c := h.cluster
	if c.holder == "" || !c.has(h.name) {
		return control.Moved{}, noLeader()
	}
	if t.Cancel || !t.At.IsZero() {
		return c.appoint(h, t)
	}
	if t.Node == c.holder {
		return control.Moved{From: c.holder, To: c.holder, Term: c.term}, nil
	}
	to, err := c.successor(t.Node)
	if err != nil {
		return control.Moved{}, err
	}
	from := c.holder
	if t.DryRun {
		return control.Moved{From: from, To: to, Term: c.term}, nil
	}
	c.giveOnOrder(to, "asked for by an operator")
	took := drained
	if t.Hasty {
		took = undrained
	}
	return control.Moved{From: from, To: to, Term: c.term, Took: took}, nil
}

// appoint schedules a switchover, which never becomes due in the model.
func (c *Cluster) appoint(h *Host, t control.Transfer) (control.Moved, error) {
	if t.Node != "" {
		if err := c.needMember(t.Node); err != nil {
			return control.Moved{}, err
		}
	}
	switch {
	case t.Cancel:
		c.appointment = nil
	case !t.At.After(Now()):
		return control.Moved{}, control.UsageError("`date` shows the time of this host", "%s is in the past", t.At.Format(time.RFC3339))
	case !t.DryRun:
		c.appointment = &control.Appointment{At: t.At, Node: t.Node, By: "root on " + h.name}
	}
	return control.Moved{From: c.holder, To: t.Node, Term: c.term}, nil
}

// successor returns the member that takes over: the member of that name, or for "" the first member
// that can.
func (c *Cluster) successor(name string) (string, error) {
	refused := func(message, advice string) error {
		return &control.Error{Message: message, Advice: advice, Code: control.CodeFailed}
	}
	if c.frozen != nil {
		return "", refused("switchovers are frozen in this cluster", "run `vipd thaw` first")
	}
	if name == "" {
		name = c.other()
		if name == "" {
			return "", refused("no other healthy member is in contact", "see `vipd status`")
		}
	}
	switch err := c.needMember(name); {
	case err != nil:
		return "", err
	case slices.Contains(c.paused, name):
		return "", refused(name+" can't take over: "+isPaused, "run `vipd resume "+name+"`, or name another member, or none")
	case !slices.Contains(c.voters, name):
		return "", refused(name+" can't take over: has no vote yet",
			"wait until it has caught up and, if it is the second host, a third one has joined, or name another member, or none")
	}
	return name, nil
}

// The duration of a transfer in the model.
const (
	drained   = control.Millis(12 * time.Millisecond)
	undrained = control.Millis(4 * time.Millisecond)
)

// other returns the first member that does not hold and could, "" if there is no such member.
func (c *Cluster) other() string {
	i := slices.IndexFunc(c.voters, func(m string) bool { return m != c.holder && !slices.Contains(c.paused, m) })
	if i < 0 {
		return ""
	}
	return c.voters[i]
}
