package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Split is the report of the host of a pair that has yielded to the other's takeover.
type Split struct {
	Host    string        `json:"host"`
	Term    uint64        `json:"term"` // in which the winner held; 0 for its last
	Overlap time.Duration `json:"overlap,omitempty"`
	Undone  []string      `json:"undone,omitempty"`
	Time    time.Time     `json:"time,omitzero"` // when the leader got the report
}

// withSplit adds a report to the winner's change of holder, unless that has it. The reason says it too, since earlier
// releases drop the fields.
func (s State) withSplit(split Split) State {
	i := len(s.History) - 1
	for i > 0 && split.Term != 0 && s.History[i].Term > split.Term {
		i--
	}
	var words string
	if split.Overlap > 0 {
		words = fmt.Sprintf("; %s also held for %s", split.Host, split.Overlap.Round(time.Millisecond))
	}
	if len(split.Undone) > 0 {
		words += fmt.Sprintf("; undone on %s: vipd %s", split.Host, strings.Join(split.Undone, ", vipd "))
	}
	if i < 0 || strings.HasSuffix(s.History[i].Reason, words) {
		return s
	}
	s.History = slices.Clone(s.History)
	c := &s.History[i]
	c.Overlap += split.Overlap
	c.Reason += words
	c.Healed = split.Time
	c.Undone = strings.Join(slices.DeleteFunc(append([]string{c.Undone}, split.Undone...), func(s string) bool { return s == "" }), ", ")
	return s
}
