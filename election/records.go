package election

import (
	"encoding/json"
	"strings"

	"github.com/vipd/vipd/election/cluster"
)

// A log stores newer state as a [cluster.Claim] whose ID is no member's. Earlier releases keep such a claim in their logs
// and snapshots, and never read it, whereas they would drop a field of its own. Claims also have a compare-and-set.

// recordField is the key of such a claim's only entry, which is JSON. No group has that name.
const recordField = "/record"

// isRecord reports whether a claim is such state. No member's ID has a colon.
func isRecord(c cluster.Claim) bool { return strings.Contains(c.ID, ":") }

func recordCommand(id string, number uint64, text json.RawMessage) cluster.Command {
	return cluster.Command{Claim: &cluster.Claim{ID: id, Number: number, Addresses: map[string][]string{recordField: {string(text)}}}}
}

func recordText(c cluster.Claim) json.RawMessage {
	return json.RawMessage(strings.Join(c.Addresses[recordField], ""))
}
