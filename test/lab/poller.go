package lab

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"
)

// Poll is one request of a Poller.
type Poll struct {
	At   time.Time     // when the request began
	Took time.Duration // until the page had arrived or the request had failed
	Page string        // the first line of the page: the name of the host that sent the page
	Err  error
}

// Poller requests the page at the floating address again and again, from the client and through
// the balancer, with a new connection each time.
type Poller struct {
	address string
	client  *http.Client
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	polls []Poll
}

// StartPoller starts a poller that begins a request at each interval, whether the last request is
// over or not. A request may take a second. The poller runs until Stop or the end of the lab.
func (l *Lab) StartPoller(interval time.Duration) *Poller {
	ctx, cancel := context.WithCancel(context.Background())
	p := &Poller{address: l.Floating.String(), client: l.Client.httpClient(time.Second, nil), cancel: cancel}
	p.running.Go(func() {
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
				p.running.Go(func() { p.poll(ctx) })
			}
		}
	})
	l.onClose(p.Stop)
	return p
}

func (p *Poller) poll(ctx context.Context) {
	poll := Poll{At: time.Now()}
	poll.Page, poll.Err = get(ctx, p.client, p.address)
	poll.Took = time.Since(poll.At)
	if ctx.Err() != nil {
		return // Stop has cancelled the request
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.polls = append(p.polls, poll)
}

// Polls lists the finished requests that began at since or later, in the order of their start.
func (p *Poller) Polls(since time.Time) []Poll {
	p.mu.Lock()
	defer p.mu.Unlock()
	polls := slices.DeleteFunc(slices.Clone(p.polls), func(p Poll) bool { return p.At.Before(since) })
	slices.SortFunc(polls, func(a, b Poll) int { return a.At.Compare(b.At) })
	return polls
}

// Stop ends the polls.
func (p *Poller) Stop() {
	p.cancel()
	p.running.Wait()
	p.client.CloseIdleConnections()
}
