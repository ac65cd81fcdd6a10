//go:build !mutants

package reload

// leftOut is false in every build that is meant for use, see package lease.
func leftOut(string) bool { return false }
