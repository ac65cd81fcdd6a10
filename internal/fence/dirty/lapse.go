package dirty

import (
	"path"
	"slices"
)

// This file ends the effect of a failed stop on a host that has fallen silent (test/model/service.pml, with UNFENCED).
//
// A group without fencing or storage starts elsewhere after a crash, without any proof. A stop that has failed must not
// cost more than that, so it holds the successor back only while its host answers. The successor then takes the failure
// off the record. If the host returns and the service still runs there, it records the failure again.

// lapse removes the findings of the silent hosts whose failed stop no longer counts. found has the finding for each of
// list, or nil. The caller's group is not exclusive.
func (g *Access) lapse(list []*suspect, found []*Suspect, want Run) {
	// A survey can outlast the lease. This host may then be the one that is cut off, to which all others are silent.
	if !g.members.HasLease() {
		return
	}
	term := g.members.Scope().Term
	for i, s := range list {
		if found[i] == nil || found[i].Finding != Silent || s.needsProof() {
			continue
		}
		found[i] = nil
		p := s.proof(func(r Run) bool { return r.blocks(want) && r.Failure != "" }, term)
		p.presumed = true
		g.addProof(p)
	}
}

// needsProof reports whether the evidence against a host shows fencing or storage, which this host's file may lack.
func (s suspect) needsProof() bool {
	return s.unreleased || s.reported != "" || slices.ContainsFunc(s.runs, func(r Run) bool {
		_, fenced := s.record.Tenures[r.Group]
		return fenced || slices.ContainsFunc(r.Items, mayBeStorage)
	})
}

// mayBeStorage reports whether an item is anything but a unit that only runs programs.
func mayBeStorage(item string) bool {
	return !slices.Contains([]string{".service", ".socket", ".timer", ".path", ".target"}, path.Ext(item))
}
