package link

import (
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// Limits on logging rejections. Anybody who can reach the port can trigger a
// new reason each time, from many addresses.
const (
	refusalsFor       = 10 * time.Minute
	maxRefusals       = 64 // for all hosts together, per window
	maxRefusalsOfHost = 8
)

// refusals tracks the recently logged rejections.
type refusals struct {
	mu    sync.Mutex
	since time.Time
	told  map[refused]bool
	about map[string]int // by host
}

type refused struct{ host, reason string }

// news returns the text to log for a rejection, or "" if it is a duplicate or
// exceeds a limit.
func (c *refusals) news(host string, err error, now time.Time) string {
	one := refused{host, cluster.Brief(err.Error())}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.told == nil || now.Sub(c.since) >= refusalsFor {
		c.since, c.told, c.about = now, make(map[refused]bool), make(map[string]int)
	}
	if c.told[one] || len(c.told) >= maxRefusals || c.about[host] >= maxRefusalsOfHost {
		return ""
	}
	c.told[one] = true
	c.about[host]++
	return one.reason
}
