package dirty

import (
	"maps"
	"slices"
	"strings"
)

// A member's record in the group's log repeats the failed stop of an OCF resource, with a tag. Peers count that as
// evidence beside the dirty records, and data without dirty records has no other.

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
