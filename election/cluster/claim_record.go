package cluster

import (
	"encoding/json"
	"strings"
)

// This file stores further state in a log as a record: a [Claim] whose ID is no member's. A record is replaced by
// compare-and-set, like any claim.

// field is the key of a record's only entry, which is JSON. No group has that name.
const field = "/record"

// IsRecord reports whether a claim is a record. No member's ID has a colon.
func IsRecord(c Claim) bool { return strings.Contains(c.ID, ":") }

// RecordCommand returns the command that writes a record. It takes effect only if number exceeds the stored one.
func RecordCommand(id string, number uint64, text json.RawMessage) Command {
	entries := map[string][]string{field: {string(text)}}
	return Command{Claim: &Claim{ID: id, Number: number, Addresses: entries}}
}

// RecordText returns the JSON of a record, or "" for any other claim.
func RecordText(c Claim) string { return strings.Join(c.Addresses[field], "") }
