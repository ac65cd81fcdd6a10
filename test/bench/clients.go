package main

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/test/lab"
)

const (
	persistentClients = 20
	newConnections    = 25 // a second
)

// The metrics of clients behind the load balancer.
const (
	away    = "away"    // the longest time for which a persistent client was not served
	retries = "retries" // failed connects of persistent clients
	gap     = "gap"     // the longest time in which no new connection got a page
	failed  = "failed"  // new connections without a page
)

func clientSwitchover() fault { return fault{underClients, transfer, watchPersistent, nothing} }

func clientCrash() fault { return fault{crashBalanced, cutPower, watchNew, heal} }

// watchPersistent adds to [probe] what clients with open connections see.
func watchPersistent(ctx context.Context, a *arena, holder *lab.Host, cause action) (observation, error) {
	clients := a.StartPersistentLoad(persistentClients)
	defer clients.Stop()
	lab.Pause(ctx, 150*time.Millisecond) // until all have connected
	seen, err := probe(ctx, a, holder, cause)
	if err != nil {
		return nil, err
	}
	err = poll(ctx, "all clients are served again", func() bool {
		return len(slices.DeleteFunc(clients.Breaks(), func(b lab.Break) bool { return b.Away == 0 })) >= persistentClients
	})
	for _, b := range clients.Breaks() {
		seen[away] = max(seen[away], ms(b.Away))
		seen[retries] += float64(b.Retries)
	}
	return seen, err
}

// watchNew adds to [probe] what new connections see, until the load balancer has removed the
// failed host.
func watchNew(ctx context.Context, a *arena, holder *lab.Host, cause action) (observation, error) {
	const inARow = 10
	began, load := time.Now(), a.StartLoad(newConnections)
	defer load.Stop()
	served := func() bool {
		all := load.Requests(began)
		return len(all) >= inARow && !slices.ContainsFunc(all[len(all)-inARow:], func(r lab.Request) bool { return r.Err != nil })
	}
	if err := poll(ctx, "clients are served", served); err != nil {
		return nil, err
	}
	seen, err := probe(ctx, a, holder, cause)
	if err != nil {
		return nil, err
	}
	err = poll(ctx, "clients are served again", func() bool { return !slices.Contains(a.balancer.Well(), holder) && served() })
	load.Stop()
	seen[gap], seen[failed] = gapAndFailures(load.Requests(began))
	return seen, err
}

// gapAndFailures returns the longest time between two pages, and the number of requests without one.
func gapAndFailures(requests []lab.Request) (longest, failures float64) {
	var pages []time.Time
	for _, r := range requests {
		if r.Err == nil {
			pages = append(pages, r.At.Add(r.Took))
		}
	}
	slices.SortFunc(pages, time.Time.Compare)
	for i := 1; i < len(pages); i++ {
		longest = max(longest, ms(pages[i].Sub(pages[i-1])))
	}
	return longest, float64(len(requests) - len(pages))
}
