// Package claimrecord stores newer state in a log as a record: a [Claim] whose ID is no member's. Earlier
// releases keep such a claim in their logs and snapshots, and never read it, whereas they would drop a field of its
// own. Claims also have a compare-and-set.
package cluster

import (
	"encoding/json"
	"strings"
)

// field is the key of a record's only entry, which is JSON. No group has that name.
const field = "/record"

// Is reports whether a claim is a record. No member's ID has a colon.
func IsRecord(c Claim) bool { return strings.Contains(c.ID, ":") }

// Command returns the command that writes a record. It takes effect only if number exceeds the stored one.
func RecordCommand(id string, number uint64, text json.RawMessage) Command {
	entries := map[string][]string{field: {string(text)}}
	return Command{Claim: &Claim{ID: id, Number: number, Addresses: entries}}
}

// Text returns the JSON of a record, or "" for any other claim.
func RecordText(c Claim) string { return strings.Join(c.Addresses[field], "") }
