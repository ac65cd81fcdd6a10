package services

import (
	"slices"

	"github.com/vipd/vipd/hooks"
)

// This file says, from a group's configuration, what proof its service needs and can give. An exclusive group records
// each start in the cluster's log, so that the next holder waits for proof of the stop. What a hook has started, only
// another hook can stop, so a state without a hook gives no such proof.

// IsExclusive reports whether a group's start is on record even if no stop has failed. The record costs a commit, which
// a group of plain units or hooks without fencing does not wait for.
func IsExclusive(fences bool, vipAfter string, list []Service) bool {
	return fences || vipAfter != "" || slices.ContainsFunc(list, Service.Exclusive)
}

// Unhooked lists the states for which no hook runs.
func Unhooked(c hooks.Config) []string {
	return slices.DeleteFunc(hooks.States(), func(state string) bool { return len(c.Notify)+len(c.States[state]) > 0 })
}

// MissingStops lists the states in which no hook could stop what a MASTER hook has started.
func MissingStops(c hooks.Config) []string {
	return slices.DeleteFunc(Unhooked(c), func(state string) bool { return state == "MASTER" })
}
