package cluster

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	maxText   = 300         // characters of a reason in the replicated state or the log
	maxChecks = 32 << 10    // bytes of all of a host's checks, as JSON
	maxRead   = 8 * maxText // bytes of the input that are examined
)

// Brief truncates text to one line of at most 300 characters. A reason can be
// as long as a server's entire error page.
func Brief(text string) string { return shorten(text, maxText) }

func shorten(text string, limit int) string {
	whole := len(text) <= maxRead
	words := strings.Join(strings.Fields(strings.ToValidUTF8(text[:min(len(text), maxRead)], "")), " ")
	if whole && utf8.RuneCountInString(words) <= limit {
		return words
	}
	if limit == 0 {
		return ""
	}
	runes := []rune(words)
	return string(runes[:min(len(runes), limit-1)]) + "…"
}

// BriefChecks truncates the reasons of a member's checks until all fit into one
// log entry. If there are too many checks to fit even without reasons, it
// returns only the first ones.
func BriefChecks(all []Check) []Check {
	for limit := maxText; ; limit /= 2 {
		checks := slices.Clone(all)
		for i := range checks {
			checks[i].Reason = shorten(checks[i].Reason, limit)
		}
		if len(checks) == 0 {
			return nil // an empty list comes back from the replicated state as nil
		}
		if encoded, err := json.Marshal(checks); err != nil || len(encoded) <= maxChecks {
			return checks
		}
		if limit == 0 {
			all = all[:len(all)/2]
		}
	}
}
