package dirty

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
)

// This file translates between the records and what members of earlier releases report.
//
// Releases up to 0.4.0 have no records. They know three things instead, which this release keeps telling them and
// counts as evidence: the unreleased holders in each group's log, a failed OCF stop in the member's record, and the OCF
// resources in the readiness report.

// tag begins the stop failure in a member's record if it is that of an OCF resource.
const tag = "ocf: "

// Tagged returns the stop failure for this host's member record if an OCF resource has not stopped, or "".
func Tagged(items map[string]Item) string {
	for _, name := range slices.Sorted(maps.Keys(items)) {
		if item := items[name]; item.OCF && item.Failure != "" {
			return tag + item.Failure
		}
	}
	return ""
}

// Untag undoes [Tagged]. It returns "" for any other stop failure.
func Untag(stopFailure string) string {
	if failure, tagged := strings.CutPrefix(stopFailure, tag); tagged {
		return failure
	}
	return ""
}

// Unstopped is a readiness report: the OCF resources of a group that are not known to be stopped, by name, each with
// the error of its stop if that has failed.
type Unstopped map[string]string

// askEarlier returns the answer of a member without records. It has a run, which may be empty, for each group that is up.
func (g *Group) askEarlier(ctx context.Context, id string) (a Answer, err error) {
	groups, err := g.daemon.Readiness(ctx, id)
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		r := Run{Group: group, Items: slices.Sorted(maps.Keys(groups[group])), Hosts: g.members.Scope().Hosts, Serves: group != g.name}
		for _, name := range r.Items {
			if failure := groups[group][name]; failure != "" {
				r.Failure = cmp.Or(r.Failure, name+" did not stop: "+failure)
				r.Serves = false
			}
		}
		a.Runs = append(a.Runs, r)
	}
	return a, err
}
