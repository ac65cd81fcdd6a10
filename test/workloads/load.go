package main

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// load is a fixed number of requests, so that both sites get the same ones however fast they are.
type load struct {
	clients  int
	requests int           // of each client
	pause    time.Duration // between two of them
	lasting  bool          // a client keeps one connection, and gives up when that fails
	slow     bool          // each request takes the server [slowTime]
}

const (
	// arrival is the time over which the clients arrive.
	arrival = 2 * time.Second
	// overtime is how much longer than planned a load may take. Until then clients wait for their answers, so a slow
	// machine fails no request.
	overtime = time.Minute
)

func (l load) total() int { return l.clients * l.requests }

// serviceTime returns how long a server with a free slot needs for a request.
func (l load) serviceTime() time.Duration {
	if l.slow {
		return slowTime
	}
	return 0
}

// tally is what the clients have seen.
type tally struct {
	failed       int // requests
	broken       int // connections that failed after an answer
	firstFailure error
	slowest      time.Duration // of the requests that were answered, with the time to connect
}

func (t *tally) add(other tally) {
	t.failed += other.failed
	t.broken += other.broken
	t.firstFailure = cmp.Or(t.firstFailure, other.firstFailure)
	t.slowest = max(t.slowest, other.slowest)
}

// connector opens a connection to the program on the VIP.
type connector func(ctx context.Context, lasting bool) (client, error)

// apply runs the clients to their end.
func (l load) apply(ctx context.Context, connect connector) (sum tally) {
	planned := time.Duration(l.requests) * (l.pause + l.serviceTime())
	ctx, cancel := context.WithTimeout(ctx, planned+overtime)
	defer cancel()
	tallies := make([]tally, l.clients)
	var clients sync.WaitGroup
	for i := range tallies {
		clients.Go(func() {
			lab.Pause(ctx, arrival*time.Duration(i)/time.Duration(l.clients))
			tallies[i] = l.runClient(ctx, connect)
		})
	}
	clients.Wait()
	for _, t := range tallies {
		sum.add(t)
	}
	return sum
}

func (l load) runClient(ctx context.Context, connect connector) (sum tally) {
	if l.lasting {
		return l.converse(ctx, connect, l.requests)
	}
	for i := range l.requests {
		if i > 0 {
			lab.Pause(ctx, l.pause)
		}
		sum.add(l.converse(ctx, connect, 1))
	}
	return sum
}

// converse makes requests over one connection. The first failure also fails those that were to follow.
func (l load) converse(ctx context.Context, connect connector, requests int) (t tally) {
	began := time.Now()
	c, err := connect(ctx, l.lasting)
	if err != nil {
		return tally{failed: requests, firstFailure: err}
	}
	defer c.close()
	for answered := range requests {
		if answered > 0 {
			lab.Pause(ctx, l.pause)
			began = time.Now()
		}
		if err := c.ask(ctx, l.slow); err != nil {
			t.add(tally{failed: requests - answered, broken: min(answered, 1), firstFailure: err})
			return t
		}
		t.slowest = max(t.slowest, time.Since(began))
	}
	return t
}
