package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// observation is what one site has shown in one row.
type observation struct {
	tally
	movedTo    []string // the hosts other than the holder that answered for the VIP before the switchover
	status     statusRecord
	log        []string      // what the program has logged on all hosts during the load
	limited    bool          // the condition's limit has stopped a hasty client
	switchover time.Duration // from the command until the successor's first answer
	err        error         // why the row ended early
}

// isDisturbed reports whether the site may differ from a new one.
func (o observation) isDisturbed() bool {
	return o.err != nil || len(o.movedTo) > 0 || len(o.status.wrong) > 0
}

// observe runs a row on a prepared site.
func (s *site) observe(ctx context.Context, c condition) (o observation) {
	from := s.prober.Now()
	o.err = s.underCondition(ctx, c, &o)
	o.movedTo = s.prober.Timeline(from).Successors(s.holder.Host.Name)
	if o.isDisturbed() {
		return o
	}
	if o.switchover, o.err = s.switchOver(ctx); o.err != nil {
		o.err = fmt.Errorf("switchover: %w", o.err)
	}
	return o
}

// underCondition brings the condition about, applies its load, and ends it again.
func (s *site) underCondition(ctx context.Context, c condition, o *observation) error {
	if c.limit != nil {
		if err := s.everywhere(ctx, c.limit.impose); err != nil {
			return err
		}
	}
	lab.Pause(ctx, time.Second) // for the server to free the slot of the last client, and to log it
	if err := s.clearLogs(ctx); err != nil {
		return err
	}
	err := s.underLoad(ctx, c, o)
	if err != nil {
		return err
	}
	if o.log, err = s.readLogs(ctx); err != nil {
		return err
	}
	if c.limit != nil {
		o.limited = s.stopsHastyClient(ctx)
		if err := s.everywhere(ctx, c.limit.lift); err != nil {
			return err
		}
	}
	if len(o.status.wrong) > 0 {
		return nil // the row is decided, and the cluster may need an operator
	}
	if err := s.awaitWell(ctx); err != nil {
		return fmt.Errorf("after the load: %w", err)
	}
	return nil
}

// underLoad runs the clients, the condition's script and the status queries side by side.
func (s *site) underLoad(ctx context.Context, c condition, o *observation) (err error) {
	var work, watching sync.WaitGroup
	done := make(chan struct{})
	watching.Go(func() { o.status = s.manager.watch(ctx, s, c.overloads, done) })
	work.Go(func() { o.tally = c.load.apply(ctx, s.connect) })
	if c.meanwhile != "" {
		work.Go(func() { _, err = run(ctx, s.holder, c.meanwhile) })
	}
	work.Wait()
	close(done)
	watching.Wait()
	return err
}

// stopsHastyClient reports whether the server refuses a client that makes many requests at once.
func (s *site) stopsHastyClient(ctx context.Context) bool {
	for range 50 {
		if s.askOnce(ctx) != nil {
			return true
		}
	}
	return false
}

// switchOver moves the VIP, and returns how long it took until the program answered on the successor.
func (s *site) switchOver(ctx context.Context) (time.Duration, error) {
	before := s.holder
	began := time.Now()
	if err := s.manager.release(ctx, s); err != nil {
		return 0, err
	}
	if err := s.findHolder(ctx, before); err != nil {
		return 0, err
	}
	if err := s.awaitAnswer(ctx); err != nil {
		return 0, err
	}
	took := time.Since(began)
	return took, errors.Join(s.manager.rejoin(ctx, before), s.awaitWell(ctx))
}
