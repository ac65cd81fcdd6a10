//go:build !mutants

package group

// LeftOut reports whether this build omits the rule with that name. Only builds with the tag mutants do, see package lease.
func LeftOut(string) bool { return false }
