//go:build !mutants

package witness

// leftOut always returns false in production builds, see package lease.
func leftOut(string) bool { return false }
