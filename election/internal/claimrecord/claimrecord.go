// Package claimrecord stores newer state in a log as a record: a [cluster.Claim] whose ID is no member's. Earlier
// releases keep such a claim in their logs and snapshots, and never read it, whereas they would drop a field of its
// own. Claims also have a compare-and-set.
package claimrecord

import (
	"encoding/json"
	"strings"

	"github.com/vipd/vipd/election/cluster"
)

// field is the key of a record's only entry, which is JSON. No group has that name.
const field = "/record"

// Is reports whether a claim is a record. No member's ID has a colon.
func Is(c cluster.Claim) bool { return strings.Contains(c.ID, ":") }

// Command returns the command that writes a record. It takes effect only if number exceeds the stored one.
func Command(id string, number uint64, text json.RawMessage) cluster.Command {
	entries := map[string][]string{field: {string(text)}}
	return cluster.Command{Claim: &cluster.Claim{ID: id, Number: number, Addresses: entries}}
}

// Text returns the JSON of a record, or "" for any other claim.
func Text(c cluster.Claim) string { return strings.Join(c.Addresses[field], "") }
