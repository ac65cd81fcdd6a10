package diag

import (
	"cmp"
	"maps"
	"slices"
)

// Entry describes a code. `go test ./test/rules -update` writes all entries to the table in docs/codes.md.
type Entry struct {
	Code    Code
	Meaning string // for the manual: a short clause of Markdown without a full stop

	// A diagnostic suppresses those that only report its consequences.
	Hides        []Code // whatever their subject
	HidesSubject []Code // if they have the same subject
}

var catalog = map[Code]Entry{} // constant once the package is initialized

// declare adds a code to the catalog and returns it, for a package-level variable that is never reassigned.
func declare(code Code, meaning string, options ...func(*Entry)) Code {
	if _, taken := catalog[code]; taken {
		panic("diag: code declared twice: " + code)
	}
	e := Entry{Code: code, Meaning: meaning}
	for _, set := range options {
		set(&e)
	}
	catalog[code] = e
	return code
}

// hides is the option of [declare] that sets [Entry.Hides].
func hides(codes ...Code) func(*Entry) { return func(e *Entry) { e.Hides = codes } }

// hidesSubject is the option of [declare] that sets [Entry.HidesSubject].
func hidesSubject(codes ...Code) func(*Entry) { return func(e *Entry) { e.HidesSubject = codes } }

// Catalog returns the entries of all codes, ordered by code.
func Catalog() []Entry {
	return slices.SortedFunc(maps.Values(catalog), func(a, b Entry) int { return cmp.Compare(a.Code, b.Code) })
}

// hides reports whether d makes other redundant. A warning never hides a critical diagnostic.
func (d Diagnostic) hides(other Diagnostic) bool {
	e := catalog[d.Code]
	covers := slices.Contains(e.Hides, other.Code) || (d.Subject == other.Subject && slices.Contains(e.HidesSubject, other.Code))
	return covers && d.Severity.rank() <= other.Severity.rank()
}
