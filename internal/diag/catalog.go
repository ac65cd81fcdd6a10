package diag

import (
	"cmp"
	"maps"
	"slices"
)

// Entry declares a code. Each file declares its codes below their constants, with
//
//	var _ = declare(Entry{…}, …)
//
// and `go test ./internal/test/rules -update` writes the table in docs/codes.md.
type Entry struct {
	Code    Code
	Meaning string // for the manual: a short clause of Markdown without a full stop

	// A diagnostic suppresses those that only report its consequences.
	Hides        []Code // whatever their subject
	HidesSubject []Code // if they have the same subject
}

var catalog = map[Code]Entry{} //nolint:gochecknoglobals // constant once the package is initialized

func declare(entries ...Entry) struct{} { //nolint:unparam // a variable declaration needs a result
	for _, e := range entries {
		if _, taken := catalog[e.Code]; taken {
			panic("diag: code declared twice: " + e.Code)
		}
		catalog[e.Code] = e
	}
	return struct{}{}
}

// Catalog returns the entries of all codes, ordered by code.
func Catalog() []Entry {
	return slices.SortedFunc(maps.Values(catalog), func(a, b Entry) int { return cmp.Compare(a.Code, b.Code) })
}

// hides reports whether d makes other redundant. A warning never hides a critical diagnostic.
func (d Diagnostic) hides(other Diagnostic) bool {
	e := catalog[d.Code]
	return d.Severity.rank() <= other.Severity.rank() &&
		(slices.Contains(e.Hides, other.Code) || d.Subject == other.Subject && slices.Contains(e.HidesSubject, other.Code))
}
