//go:build mutants

package daemon

import "github.com/vipd/vipd/election/lease"

func leftOut(rule string) bool { return lease.LeaveOut == rule }
