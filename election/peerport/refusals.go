package peerport

import (
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// This file keeps rejected connections from flooding the log. Peers retry several times a second, so each reason is
// logged once for each host in a window of time. It decides only what is logged, not who is rejected.

// Limits on logging rejections. Anybody who can reach the port can trigger a
// new reason each time, from many addresses.
const (
	refusalWindow     = 10 * time.Minute
	maxRefusals       = 64 // for all hosts together, per window
	maxRefusalsOfHost = 8
)

// refusals tracks the recently logged rejections.
type refusals struct {
	mu      sync.Mutex
	since   time.Time        // the start of the present window
	logged  map[refused]bool // what has been logged in it; nil before the first rejection
	perHost map[string]int   // how many of those concern each host
}

// refused is a rejection as it appears in the log.
type refused struct{ host, reason string }

// shouldLog returns the text to log for a rejection, or "" if it is a duplicate or
// exceeds a limit.
func (c *refusals) shouldLog(host string, err error, now time.Time) string {
	one := refused{host, cluster.Brief(err.Error())}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.logged == nil || now.Sub(c.since) >= refusalWindow {
		c.since = now
		c.logged = make(map[refused]bool)
		c.perHost = make(map[string]int)
	}
	if c.logged[one] || len(c.logged) >= maxRefusals || c.perHost[host] >= maxRefusalsOfHost {
		return ""
	}
	c.logged[one] = true
	c.perHost[host]++
	return one.reason
}
