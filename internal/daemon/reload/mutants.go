//go:build mutants

package reload

import "github.com/vipd/vipd/election/lease"

func leftOut(rule string) bool { return lease.LeaveOut == rule }
