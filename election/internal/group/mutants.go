//go:build mutants

package group

import "github.com/vipd/vipd/election/lease"

func leftOut(rule string) bool { return lease.LeaveOut == rule }
