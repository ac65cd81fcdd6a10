//go:build !mutants

package group

// LeftOut always returns false in production builds, see package lease.
func LeftOut(string) bool { return false }
