package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file has the part of the replicated state that keeps a VIP out of two groups (Rule "one group" in
// docs/design.md). Each group has its own holder, so such a VIP could be on two hosts at once.
//
// Before a host binds a VIP, it commits a claim for it, and looks for a dispute: the same VIP in any member's claim for
// another group. Package claims decides from that what the host may bind. Every member applies the same commands, so
// the functions that change the state depend on nothing else, and copy what they change.

// Claim is a member's address reservation: the VIPs that it may bind, by group name. The default group is "". Addresses
// have no prefix length.
//
// A claim whose ID is no member's stores other data (see claim_record.go), and takes part in no dispute.
type Claim struct {
	ID        string              `json:"id"`     // member ID
	Number    uint64              `json:"number"` // per-member sequence number, so that a delayed claim cannot replace a newer one
	Addresses map[string][]string `json:"addresses"`
}

// Equal reports whether c and o are identical.
func (c Claim) Equal(o Claim) bool {
	return c.ID == o.ID && c.Number == o.Number && maps.EqualFunc(c.Addresses, o.Addresses, slices.Equal)
}

// ClaimOf returns a member's recorded claim.
func (s State) ClaimOf(id string) (Claim, bool) {
	i := slices.IndexFunc(s.Claims, func(c Claim) bool { return c.ID == id })
	if i < 0 {
		return Claim{}, false
	}
	return s.Claims[i], true
}

// withClaim replaces a member's claim, unless the stored one has the same number or a higher one. A request that timed
// out can still be committed later, and must not withdraw what a newer claim has reserved.
func (s State) withClaim(c Claim) State {
	if known, claimed := s.ClaimOf(c.ID); claimed && known.Number >= c.Number {
		return s
	}
	s.Claims = append(s.withoutClaim(c.ID).Claims, c)
	return s
}

// withoutClaim removes a member's claim.
func (s State) withoutClaim(id string) State {
	s.Claims = slices.DeleteFunc(slices.Clone(s.Claims), func(c Claim) bool { return c.ID == id })
	return s
}

// Dispute is an address conflict: members have configured the same addresses in different groups. As an error, it
// explains why a host gets no grant for them.
type Dispute struct {
	Addresses []string // sorted; never empty
	Places    string   // describes the groups and their members
}

// Error says which members have the addresses in which group.
func (d Dispute) Error() string {
	text := d.Addresses[0] + " is "
	if more := len(d.Addresses) - 1; more > 0 {
		text = fmt.Sprintf("%s and %d more are ", d.Addresses[0], more)
	}
	return text + d.Places
}

// Hint says how to resolve the conflict.
func (d Dispute) Hint() string {
	return "make the configuration files of all hosts agree, and run `vipd reload` on each, the holder last; `vipd remove` a host that is gone for good"
}

// Disputes returns the addresses that are claimed in more than one group. Addresses with the same groups and members
// share one dispute. A member without a claim counts as having its reported addresses in the default group, since it
// may bind them without asking.
func (s State) Disputes() []Dispute {
	names := make(map[string]map[string][]string) // member names, by address and group
	for _, m := range s.Members {
		claim, known := s.ClaimOf(m.ID)
		if !known { // the member has just been admitted, or the data has no claims
			claim.Addresses = map[string][]string{"": withoutPrefix(m.Addresses)}
		}
		for group, addresses := range claim.Addresses {
			for _, a := range addresses {
				if names[a] == nil {
					names[a] = make(map[string][]string)
				}
				names[a][group] = append(names[a][group], m.Name)
			}
		}
	}
	var all []Dispute
	for _, a := range slices.Sorted(maps.Keys(names)) {
		if len(names[a]) < 2 {
			continue
		}
		where := describePlacement(names[a])
		if i := slices.IndexFunc(all, func(d Dispute) bool { return d.Places == where }); i >= 0 {
			all[i].Addresses = append(all[i].Addresses, a)
		} else {
			all = append(all, Dispute{[]string{a}, where})
		}
	}
	return all
}

// describePlacement describes which members have an address in which group.
func describePlacement(members map[string][]string) string {
	var texts []string
	for _, group := range slices.Sorted(maps.Keys(members)) {
		place := "in group " + group
		if group == "" {
			place = "outside of the groups"
		}
		texts = append(texts, place+" on "+strings.Join(members[group], ", "))
	}
	return strings.Join(texts, ", and ")
}

// withoutPrefix removes the prefix length from each address.
func withoutPrefix(addresses []string) []string {
	var all []string
	for _, a := range addresses {
		address, _, _ := strings.Cut(a, "/")
		all = append(all, address)
	}
	return all
}
