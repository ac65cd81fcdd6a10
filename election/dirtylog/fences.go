package dirtylog

import (
	"encoding/json"
	"strings"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/fence"
)

// This file stores the open requests for fences in the default group's log. A fence device may act on a request long
// after it was made, so a host that is its target must not start a service meanwhile. Each member has one list of the
// requests that it has made. It is wrapped in a claim.

// fencesPrefix begins the ID under which the cluster's log stores a member's open requests.
const fencesPrefix = "fences:"

// Fences returns the open requests in the default group's state, by the ID of the member that has made them.
func Fences(st cluster.State) fence.Requests {
	all := make(fence.Requests)
	for _, c := range st.Claims {
		var requests []fence.Request
		by, isFences := strings.CutPrefix(c.ID, fencesPrefix)
		if isFences && json.Unmarshal([]byte(cluster.RecordText(c)), &requests) == nil && len(requests) > 0 {
			all[by] = requests
		}
	}
	return all
}

// FencesCommand returns the command that replaces a member's requests. It has no effect if the list has changed since
// st.
func FencesCommand(st cluster.State, by string, requests []fence.Request) cluster.Command {
	last, _ := st.ClaimOf(fencesPrefix + by)
	text, _ := json.Marshal(requests) // it has nothing that could fail
	return cluster.RecordCommand(fencesPrefix+by, last.Number+1, text)
}
