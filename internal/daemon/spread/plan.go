// Package spread distributes groups evenly over hosts of equal rank. It only asks for switchovers and names
// preferred successors, so it cannot leave a group without a holder.
package spread

import (
	"fmt"
	"slices"
)

// Group is what a plan needs to know of a group. Hosts are given by name.
type Group struct {
	Name   string
	Holder string   // empty if there is none
	Equals []string // the hosts to which the group may move; they are as good as the holder
}

// Move is one switchover of a plan.
type Move struct {
	Group, From, To  string
	FromLoad, ToLoad int // how many groups the two hosts hold before the move
}

// Reason explains the move to an operator.
func (m Move) Reason() string {
	return fmt.Sprintf("spreading the groups: %s holds %d, %s holds %d", m.From, m.FromLoad, m.To, m.ToLoad)
}

// Plan returns the moves that even out the number of groups per host, with no group moving twice. Of equally good moves it
// takes the first in the given order, so hosts with the same view agree on who takes which group.
func Plan(groups []Group) (moves []Move) {
	load := make(map[string]int)
	for _, g := range groups {
		load[g.Holder]++
	}
	groups = slices.Clone(groups)
	for {
		best := Move{FromLoad: 1} // a difference of one is even
		at := -1
		for i, g := range groups {
			for _, to := range g.Equals {
				if g.Holder != "" && load[g.Holder]-load[to] > best.FromLoad-best.ToLoad {
					best = Move{g.Name, g.Holder, to, load[g.Holder], load[to]}
					at = i
				}
			}
		}
		if at < 0 {
			return moves
		}
		load[best.From]--
		load[best.To]++
		groups[at].Equals = nil
		moves = append(moves, best)
	}
}

// Succession is a group whose holder is to name a successor.
type Succession struct {
	Name       string
	Candidates []string // the best of the other hosts
	Named      string   // the present choice, if any
}

// Successors returns a successor for each of own, by group, such that the groups are evenly distributed after their
// holder has failed. It keeps the present choices where it can, since a switchover may be acting on them.
func Successors(own []Succession, others []Group) map[string]string {
	var undecided, decided, fixed []Group
	for _, s := range own {
		switch {
		case slices.Contains(s.Candidates, s.Named):
			decided = append(decided, Group{s.Name, s.Named, s.Candidates})
		case len(s.Candidates) > 0:
			undecided = append(undecided, Group{s.Name, s.Candidates[0], s.Candidates})
		}
	}
	for _, g := range others {
		fixed = append(fixed, Group{Name: g.Name, Holder: g.Holder})
	}
	successors := make(map[string]string)
	for _, g := range slices.Concat(undecided, decided) {
		successors[g.Name] = g.Holder
	}
	for _, m := range Plan(slices.Concat(undecided, decided, fixed)) {
		successors[m.Group] = m.To
	}
	return successors
}
