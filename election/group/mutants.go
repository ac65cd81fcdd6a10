//go:build mutants

package group

import "github.com/vipd/vipd/election/lease"

// LeftOut reports whether this build omits a rule, so that a test can show that the rule is needed. See package lease.
func LeftOut(rule string) bool { return lease.LeaveOut == rule }
