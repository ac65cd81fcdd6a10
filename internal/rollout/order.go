// Package rollout reloads the configuration on all hosts of a cluster, for `vipd reload --all`.
//
// It takes two rounds. First every host validates its own file, and says what would change. If all pass, the hosts
// apply their files one after the other, the holders last. An [Order] carries no part of a file: a member that could
// write another's file could run any command there.
package rollout

import "time"

// Order asks one host to validate or apply its file. Its JSON form, and that of [Answer], is part of the peer protocol.
type Order struct {
	Node   string `json:"node"` // a member's name or ID; "" is the host that receives the order
	DryRun bool   `json:"dry_run,omitempty"`
	// Plan is [Answer.Plan] of a dry run. If it is set, the host refuses to apply other changes than it has shown.
	Plan string `json:"plan,omitempty"`
}

// Answer says what a reload on one host changes. Its texts have no secrets.
type Answer struct {
	File     string   `json:"file"`
	Changes  []Change `json:"changes"`
	Omitted  int      `json:"omitted"` // the number of further changes, which did not fit into the answer
	Warnings []string `json:"warnings"`
	// Refusals are the reasons why the host cannot apply its file. Each may have a second line with a hint.
	Refusals []string `json:"refusals"`
	// HalfApplied says that the host has refused, and has not yet undone all that it had begun.
	HalfApplied bool      `json:"half_applied,omitempty"`
	Plan        string    `json:"plan"`   // identifies the changes
	Groups      []Outlook `json:"groups"` // only after a dry run
}

// Complete replaces the lists that are nil, which the API never returns.
func (a Answer) Complete() Answer {
	a.Changes = append([]Change{}, a.Changes...)
	a.Warnings = append([]string{}, a.Warnings...)
	a.Refusals = append([]string{}, a.Refusals...)
	a.Groups = append([]Outlook{}, a.Groups...)
	return a
}

// Change is a setting that a reload changes.
type Change struct {
	Key  string `json:"key"`
	From string `json:"from"` // "" if the setting is new
	To   string `json:"to"`   // "" if the setting is gone
}

// Outlook is what one host expects in one group after its reload.
type Outlook struct {
	Group  string `json:"group"` // "" is the default group
	Holds  bool   `json:"holds,omitempty"`
	Frozen bool   `json:"frozen,omitempty"`

	// Obstacle says why the host would not be eligible, as in "check web fails"; "" if it would be.
	Obstacle string `json:"obstacle,omitempty"`
	// Releases says that as the holder it would give the VIPs up for the obstacle, even if no host took them.
	Releases bool `json:"releases,omitempty"`
	// Leaves says that the file no longer has the group.
	Leaves bool `json:"leaves,omitempty"`
	// Doubt says what the host could not try, and what may change its eligibility or its priority.
	Doubt string `json:"doubt,omitempty"`
	// Gains says that the group gets a VIP from another group. Its holder refuses that until the others have reloaded.
	Gains bool `json:"gains,omitempty"`

	Priority       int           `json:"priority"` // with the weights of the checks
	PriorityBefore int           `json:"priority_before"`
	Preempts       bool          `json:"preempts,omitempty"`
	PreemptDelay   time.Duration `json:"preempt_delay_ns,omitempty"`
}
