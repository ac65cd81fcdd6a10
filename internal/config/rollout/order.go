// Package rollout reloads the configuration on all hosts of a cluster, for `vipd reload --all`.
//
// A rollout takes two rounds. First every host validates its own file, and says what would change. If all pass, and the
// files bring no new difference, the hosts apply them one after the other, the holders last. An [Order] carries no part
// of a file: a member that could write another's file could run any command there.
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
	// Listings names the host's settings, for the comparison of the files. Only the answer to a dry run has listings.
	Listings *Listings `json:"listings,omitempty"`
}

// Listings has the IDs under which a host offers its settings to the others, by group; see package drift.
type Listings struct {
	Running map[string]string `json:"running"`
	InFile  map[string]string `json:"in_file"`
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

	// Obstacle says why the host would not be healthy, as in "check web fails"; "" if it would be.
	Obstacle string `json:"obstacle,omitempty"`
	// Releases says that as the holder the host would give the VIPs up for an obstacle, even if no other took them.
	Releases bool `json:"releases,omitempty"`
	// Leaves says that the file no longer has the group.
	Leaves bool `json:"leaves,omitempty"`
	// Doubt says what the host could not try, and what may change its health or its priority.
	Doubt string `json:"doubt,omitempty"`
	// Gains says that the group gets a VIP from another group. Its holder refuses that until the others have reloaded.
	Gains bool `json:"gains,omitempty"`
	// Spreads says that the reload may make the hosts even out their groups.
	Spreads bool `json:"spreads,omitempty"`

	Priority       int           `json:"priority"` // with the weights of the checks
	PriorityBefore int           `json:"priority_before"`
	Preempts       bool          `json:"preempts,omitempty"`
	PreemptDelay   time.Duration `json:"preempt_delay_ns,omitempty"`

	// Best and Worst are the host's condition if all that is in doubt ends well, and if it all ends badly.
	Best  Condition `json:"best,omitzero"`
	Worst Condition `json:"worst,omitzero"`
	// Early and EarlyLowest are the best condition and the lowest priority before the new checks have their results.
	Early       Condition `json:"early,omitzero"`
	EarlyLowest int       `json:"early_lowest,omitempty"`
}

// Condition is what a host would report to the leader of a group.
type Condition struct {
	Obstacle   string   `json:"obstacle,omitempty"`   // why the host would not be healthy; "" if it would be
	Ineligible bool     `json:"ineligible,omitempty"` // the host would not hold even as the last resort
	Priority   int      `json:"priority"`             // with the weights of the checks
	Failing    []string `json:"failing,omitempty"`    // the first few checks with a weight that would fail
}
