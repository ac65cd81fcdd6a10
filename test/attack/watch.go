package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/lab"
)

// The pauses between two measurements, and between two questions.
const (
	lookPause = 20 * time.Millisecond
	askPause  = 200 * time.Millisecond
)

// sight is what was seen of one daemon for a while.
type sight struct {
	most    size    // the greatest size at any instant
	cpu     float64 // of one core
	probe   answers
	status  answers
	holder  *control.Holder // the last holder that the daemon has named
	changes int             // how often the daemon has named another holder or term
	lives   int             // how often the daemon was another process than before, or had ended
}

// answers are the answers to a question that is asked again and again.
type answers struct {
	asked, failed int
	slowest       time.Duration
	last          error // the last error
}

func (a *answers) note(took time.Duration, err error) {
	a.asked++
	a.slowest = max(a.slowest, took)
	if err != nil {
		a.failed++
		a.last = err
	}
}

// watch observes each daemon until ctx ends.
func (s *stage) watch(ctx context.Context) map[*lab.Host]sight {
	all := map[*lab.Host]sight{}
	var mu sync.Mutex
	var watching sync.WaitGroup
	for _, h := range s.Hosts {
		watching.Go(func() {
			v := s.watchOne(ctx, h)
			mu.Lock()
			defer mu.Unlock()
			all[h] = v
		})
	}
	watching.Wait()
	return all
}

// watchOne observes one daemon. Each question has its own goroutine, and each goroutine writes to
// its own fields.
func (s *stage) watchOne(ctx context.Context, h *lab.Host) sight {
	var v sight
	var all sync.WaitGroup
	all.Go(func() { s.look(ctx, h, &v) })
	all.Go(func() { s.askStatus(ctx, h, &v) })
	all.Go(func() { s.askProbe(ctx, h, &v.probe) })
	all.Wait()
	return v
}

func (s *stage) look(ctx context.Context, h *lab.Host, v *sight) {
	began, before := time.Now(), busy(s.Daemons[h].PID())
	defer func() { v.cpu = (busy(s.Daemons[h].PID()) - before).Seconds() / time.Since(began).Seconds() }()
	for pid := s.Daemons[h].PID(); ctx.Err() == nil; lab.Pause(ctx, lookPause) {
		now, err := sizeOf(s.Daemons[h].PID())
		if found := s.Daemons[h].PID(); err != nil || found != pid {
			v.lives++
			pid = found
		}
		v.most = v.most.most(now)
	}
}

// askStatus asks for the status with the code of `vipd status`.
func (s *stage) askStatus(ctx context.Context, h *lab.Host, v *sight) {
	client := control.NewClient(socketOf(h), "vipd")
	for ; ctx.Err() == nil; lab.Pause(ctx, askPause) {
		began := time.Now()
		status, err := control.GetStatus.Call(context.WithoutCancel(ctx), client) // Status has its own time limit
		v.status.note(time.Since(began), err)
		if now := status.Holder; now != nil {
			if v.holder != nil && (v.holder.Term != now.Term || v.holder.Name != now.Name) {
				v.changes++
			}
			v.holder = now
		}
	}
}

// askProbe asks the probe as a load balancer does.
func (s *stage) askProbe(ctx context.Context, h *lab.Host, a *answers) {
	client := s.BalancerClient(2 * answerLimit)
	for ; ctx.Err() == nil; lab.Pause(ctx, askPause) {
		began := time.Now()
		err := probe(context.WithoutCancel(ctx), client, netip.AddrPortFrom(h.Address, probePort), h == s.holder)
		a.note(time.Since(began), err)
	}
}

func probe(ctx context.Context, client *http.Client, at netip.AddrPort, holds bool) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+at.String()+"/", nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return errors.Unwrap(err) // without the address
	}
	defer response.Body.Close()
	want := http.StatusServiceUnavailable
	if holds {
		want = http.StatusOK
	}
	if response.StatusCode != want {
		return fmt.Errorf("the probe says %s", response.Status)
	}
	return nil
}
