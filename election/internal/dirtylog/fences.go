package dirtylog

import (
	"encoding/json"
	"strings"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/claimrecord"
	"github.com/vipd/vipd/internal/fence"
)

// fencesPrefix begins the ID under which the cluster's log stores a member's open requests.
const fencesPrefix = "fences:"

// Fences returns the open requests in the default group's state.
func Fences(st cluster.State) fence.Requests {
	all := make(fence.Requests)
	for _, c := range st.Claims {
		var requests []fence.Request
		by, isFences := strings.CutPrefix(c.ID, fencesPrefix)
		if isFences && json.Unmarshal([]byte(claimrecord.Text(c)), &requests) == nil && len(requests) > 0 {
			all[by] = requests
		}
	}
	return all
}

// FencesCommand returns the command that replaces a member's requests.
func FencesCommand(st cluster.State, by string, requests []fence.Request) cluster.Command {
	last, _ := st.ClaimOf(fencesPrefix + by)
	text, _ := json.Marshal(requests) // it has nothing that could fail
	return claimrecord.Command(fencesPrefix+by, last.Number+1, text)
}
