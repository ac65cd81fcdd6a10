//go:build mutants

package witness

import "github.com/vipd/vipd/election/lease"

// leftOut reports whether this build for mutation tests disables rule. The simulator must then find two holders.
func leftOut(rule string) bool { return lease.LeaveOut == rule }
