package dirtylog

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file reads from the replicated state which hosts may still run a service, and builds the commands that change
// this. Package dirty decides when.

// A host is dirty while a service may run on it. The logs have two kinds of evidence for that:
//
//   - The default group's log has a [dirty.Record] for each host. It is wrapped in a claim.
//   - Each group's log lists its unreleased holders: hosts that have held the VIPs, and have neither reported a clean
//     stop nor been fenced. Data without dirty records has only these, and a failed stop in a member's record.
//
// The functions only read a state or build a command; the caller commits it.

// prefix begins the ID under which the cluster's log stores a [dirty.Record].
const prefix = "dirty:"

// Records returns the records in the default group's state.
func Records(st cluster.State) (all []dirty.Record) {
	for _, c := range st.Claims {
		var r dirty.Record
		if strings.HasPrefix(c.ID, prefix) && json.Unmarshal([]byte(cluster.RecordText(c)), &r) == nil {
			all = append(all, r)
		}
	}
	return all
}

// Written returns the records that some commands store. It serves for entries that are in the log but not applied, and
// may return several versions of a record.
func Written(commands []cluster.Command) []dirty.Record {
	var st cluster.State
	for _, c := range commands {
		if c.Claim != nil {
			st.Claims = append(st.Claims, *c.Claim)
		}
	}
	return Records(st)
}

// WriteCommand returns the command that stores r. The log ignores it unless r.Number exceeds the stored one, so a late
// write cannot replace a newer record.
func WriteCommand(r *dirty.Record) cluster.Command {
	text, _ := json.Marshal(r) // it has nothing that could fail
	return cluster.RecordCommand(prefix+r.Key, r.Number, text)
}

// LastTermOf returns the last term in which a member was the holder, or 0.
func LastTermOf(history cluster.History, name string) uint64 {
	for _, c := range slices.Backward(history) {
		if c.To == name {
			return c.Term
		}
	}
	return 0
}

// Unreleased returns the holders without a release, the last one included. The caller must not modify the result.
func Unreleased(st cluster.State) []cluster.Holder {
	if st.Holder == nil || st.Released >= st.History.Last().Term {
		return st.Unfenced
	}
	return append(slices.Clone(st.Unfenced), *st.Holder)
}

// ClearCommands returns the commands that remove a host from the unreleased holders, and erase its stop failure, after
// a proof from term that it is clean. There are none for a member that has been the holder in term or later, since it
// may have started the service again.
func ClearCommands(st cluster.State, id string, term uint64) []cluster.Command {
	m, member := st.Member(id)
	heldSince := func(c cluster.Change) bool { return c.To == m.Name && c.Term >= term }
	if member && slices.ContainsFunc(st.History, heldSince) {
		return nil
	}
	var commands []cluster.Command
	last := st.History.Last().Term
	for i, p := range Unreleased(st) {
		// The earlier holders are in a list. The last one has a field of its own, which only a release clears.
		if p.ID == id && i < len(st.Unfenced) {
			commands = append(commands, cluster.Command{Fenced: &p, Term: last})
		} else if p.ID == id {
			commands = append(commands, cluster.Command{Released: true, Term: last})
		}
	}
	if m.StopFailure != "" { // a member that runs reports it again
		m.StopFailure = ""
		commands = append(commands, cluster.Command{Member: &m})
	}
	return commands
}
