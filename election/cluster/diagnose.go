package cluster

import (
	"errors"
	"strings"

	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// This file derives the diagnostics and the advice about a host's disk and membership.

// RejoinHint is the advice for a member whose files cannot be trusted. It can discard them, since the other members
// have all of its data.
const RejoinHint = "if the disk is healthy, rejoin this host: stop vipd, empty the data directory, start vipd, " +
	"and run the join command that `vipd token create` prints on a member; the host replaces its old membership"

// HostFacts is what a host knows beyond the status and the replicated state.
type HostFacts struct {
	Name          string
	DiskTrouble   []string
	Timing        Timing // the latest step of a change of detect
	AutoBootstrap bool   // automatic bootstrap is configured

	Foreign       func(address string) error // why the host at an address is not the expected member
	LastRefusal   func() string              // why a member has just rejected this host, or ""
	Bootstrapping func() bool                // automatic bootstrap is waiting for something
	LogDiscarded  func() bool                // the host was restored, and its log is empty
}

// Problems returns the host's diagnostics.
func (h HostFacts) Problems(s Status, st State) []diag.Diagnostic {
	all := h.lostMembers(s)
	if len(h.DiskTrouble) > 0 {
		all = append(all, diag.DiskTrouble(h.Name, strings.Join(h.DiskTrouble, "; ")))
	}
	if h.Timing.Next != 0 {
		all = append(all, diag.DetectChanging(h.Timing.Detect, h.Timing.Next))
	}
	// A host that starts without a leader has the state of its last snapshot, which may list the member that it has replaced.
	_, isListed := st.Member(s.ID)
	if other, taken := st.Namesake(Member{ID: s.ID, Name: h.Name}); taken && isListed {
		all = append(all, diag.NameTaken(other.Name, other.Address))
	}
	if s.Removed {
		all = append(all, diag.Removed(hint.Of(ErrWasRemoved)))
	} else if refused := h.LastRefusal(); refused != "" && s.Leader.ID == "" && !h.Bootstrapping() {
		all = append(all, diag.Refused(refused))
	}
	if s.Cluster != "" && !s.Member && !s.Removed && !h.Bootstrapping() {
		all = append(all, h.whyNoMember())
	}
	return all
}

func (h HostFacts) whyNoMember() diag.Diagnostic {
	if h.LogDiscarded() {
		return diag.LogDiscarded()
	}
	return diag.NotMember()
}

// lostMembers lists the members whose disks are empty or hold another cluster's data, with advice on restoring them.
func (h HostFacts) lostMembers(s Status) []diag.Diagnostic {
	var lost []diag.Diagnostic
	for _, m := range s.Members {
		why := h.Foreign(m.Address)
		switch {
		case m.ID == s.ID || why == nil:
		case errors.Is(why, trust.ErrLostData):
			lost = append(lost, diag.DataLost(m.Name, m.Address, h.lostDataHint(s)))
		case s.Leader.ID != "":
			lost = append(lost, diag.ForeignCluster(m.Name, m.Address))
		}
	}
	return lost
}

// lostDataHint says how a member that has lost its data can rejoin.
func (h HostFacts) lostDataHint(s Status) string {
	switch {
	case s.Leader.ID == "":
		return "it can join again when there is a leader: start the members that are off; " +
			"if a majority has lost its data, see `vipd recover --help`"
	case h.AutoBootstrap:
		return "it joins again by itself; `vipd status` there says what it waits for"
	}
	return "`vipd token create` on a member prints the command to run there"
}
