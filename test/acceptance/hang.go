package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// noErrors fails if vipd has logged an error in this boot.
const noErrors = "! journalctl --quiet --boot --unit vipd --priority err | grep ."

// measure runs do while the client polls, and fails if that gets no page for longer than limit.
func (s *site) measure(ctx context.Context, limit time.Duration, do func() error) error {
	poller := s.StartPoller(10 * time.Millisecond)
	defer poller.Stop()
	lab.Pause(ctx, 500*time.Millisecond)
	if err := do(); err != nil {
		return err
	}
	lab.Pause(ctx, 500*time.Millisecond)
	outage := longestOutage(poller.Polls(time.Time{}))
	s.remark = fmt.Sprintf("no page for %s, polled every 10 ms", lab.Millis(outage))
	if outage > limit {
		return errors.New("the page was not back in time: " + s.remark)
	}
	return nil
}

// transferHere moves the VIP to this host, once the holder has learnt that its back-off has ended.
const transferHere = `timeout 20 sh -c 'until vipd transfer "$(hostname)"; do sleep 1; done'`

// hangs returns a step that freezes a unit from `vipd init --service` on the holder.
func hangs(unit string) func(*site, context.Context) error {
	const (
		detection = 4 * time.Second
		recovery  = 5 * time.Second
	)
	return func(s *site, ctx context.Context) error {
		holder, err := s.whole(ctx)
		if err != nil {
			return err
		}
		err = s.measure(ctx, detection+recovery, func() error {
			if _, err := run(ctx, holder, "systemctl kill --signal=STOP "+unit); err != nil {
				return err
			}
			_, err := s.moved(ctx, holder)
			return err
		})
		if err != nil {
			return err
		}
		if _, err := run(ctx, holder, "timeout 10 sh -c 'while pgrep --runstates T; do sleep 0.1; done' && vipd resume"); err != nil {
			return err
		}
		// The status warns of the kill until the unit has started on that host again.
		if _, err := run(ctx, holder, "vipd status | grep 'was killed' && "+transferHere); err != nil {
			return err
		}
		_, err = s.whole(ctx)
		return err
	}
}
