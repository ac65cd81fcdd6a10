package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/lab"
)

func status(ctx context.Context, host *lab.System) (s control.Status, err error) {
	text, err := run(ctx, host, "vipd status -o json")
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal([]byte(text), &s)
}

// stays returns a step that runs lines on the holder. After each, Apache must serve from there in the same term.
func stays(lines ...string) func(*site, context.Context) error {
	return func(s *site, ctx context.Context) error {
		holder, err := s.whole(ctx)
		if err != nil {
			return err
		}
		before, err := status(ctx, holder)
		if err != nil {
			return err
		}
		for _, line := range lines {
			if _, err := run(ctx, holder, line); err != nil {
				return err
			}
			lab.Pause(ctx, time.Second) // a late switchover counts too
			if _, err := s.whole(ctx); err != nil {
				return fmt.Errorf("%s: %w", line, err)
			}
			after, err := status(ctx, holder)
			if err != nil {
				return err
			}
			if !after.Lease.Held || after.Lease.Term != before.Lease.Term {
				return fmt.Errorf("%s has moved the VIP: %+v", line, after.History[0])
			}
		}
		return nil
	}
}

// restarting wraps a line that must replace Apache's main process.
func restarting(line string) string {
	return `set -e; old=$(systemctl show -P MainPID apache2)
` + line + `
timeout 20 sh -c "until systemctl is-active apache2 && [ \$(systemctl show -P MainPID apache2) != $old ]; do sleep 0.1; done"`
}

// killApache kills an Apache that systemd does not restart, so only a switchover can bring the page back.
// The failed host must show its back-off, and be eligible again afterwards.
func (s *site) killApache(ctx context.Context) (err error) {
	const dropIn = "/run/systemd/system/apache2.service.d"
	holder, err := s.whole(ctx)
	if err != nil {
		return err
	}
	if _, err := run(ctx, holder, "mkdir -p "+dropIn+` && printf '[Service]\nRestart=no\n' >`+dropIn+"/dead.conf && systemctl daemon-reload"); err != nil {
		return err
	}
	defer func() {
		_, undone := run(ctx, holder, "rm -r "+dropIn+" && systemctl daemon-reload")
		err = errors.Join(err, undone)
	}()
	if err := s.outlivesApache(ctx, holder); err != nil {
		return err
	}
	if now, err := status(ctx, holder); err != nil || now.Node.Backoff == nil {
		return errors.Join(err, fmt.Errorf("%s has no back-off", holder.Host))
	}
	_, err = s.whole(ctx)
	return err
}

// outlivesApache kills all processes of Apache on the holder, and measures how long the client gets no page.
// It reports that beside the target, and fails only far above it, because the machine may be busy.
func (s *site) outlivesApache(ctx context.Context, holder *lab.System) error {
	const target, tolerance = 100 * time.Millisecond, time.Second // besides Apache's start
	poller := s.StartPoller(10 * time.Millisecond)
	defer poller.Stop()
	lab.Pause(ctx, 500*time.Millisecond)
	if _, err := run(ctx, holder, "systemctl kill --signal KILL apache2"); err != nil {
		return err
	}
	lab.Pause(ctx, 3*time.Second) // nothing else runs during the switchover
	next, err := s.moved(ctx, holder)
	if err != nil {
		return err
	}
	start, err := apacheStartTime(ctx, next)
	if err != nil {
		return err
	}
	outage := longestOutage(poller.Polls(time.Time{}))
	s.remark = fmt.Sprintf("no page for %s, polled every 10 ms; target %s: Apache's start on %s, %s, + %s",
		lab.Millis(outage), lab.Millis(start+target), next.Host, lab.Millis(start), lab.Millis(target))
	if outage > start+tolerance {
		return errors.New("the page was not back in time: " + s.remark)
	}
	return nil
}

// apacheStartTime returns how long the last start of Apache took, by systemd's timestamps.
func apacheStartTime(ctx context.Context, host *lab.System) (time.Duration, error) {
	text, err := run(ctx, host, `at() { systemctl show -P $1TimestampMonotonic apache2; }; printf %dus $(($(at ActiveEnter) - $(at InactiveExit)))`)
	if err != nil {
		return 0, err
	}
	return time.ParseDuration(text)
}

// longestOutage returns the longest time between two pages.
func longestOutage(polls []lab.Poll) (longest time.Duration) {
	var arrivals []time.Time
	for _, p := range polls {
		if p.Err == nil {
			arrivals = append(arrivals, p.At.Add(p.Took))
		}
	}
	slices.SortFunc(arrivals, time.Time.Compare)
	for i := 1; i < len(arrivals); i++ {
		longest = max(longest, arrivals[i].Sub(arrivals[i-1]))
	}
	return longest
}

// startOnStandby starts Apache on a standby. vipd must stop it, and warn for a minute.
func (s *site) startOnStandby(ctx context.Context) error {
	holder, err := s.whole(ctx)
	if err != nil {
		return err
	}
	standby := s.others(holder)[0]
	if _, err := standby.Type(ctx, "systemctl start apache2"); err != nil { // vipd may cancel the job
		return err
	}
	warns := func(want bool) error {
		now, err := status(ctx, standby)
		found := slices.ContainsFunc(now.Diagnostics, func(d control.Diagnostic) bool { return d.Code == "unit_on_standby" && d.Subject == "apache2.service" })
		if err == nil && found != want {
			err = fmt.Errorf("the diagnostics of %s: %v", standby.Host, now.Diagnostics)
		}
		return err
	}
	err = eventually(ctx, 10*time.Second, func() error {
		_, err := run(ctx, standby, "! pgrep apache2")
		return errors.Join(err, warns(true))
	})
	if err != nil {
		return err
	}
	if err := eventually(ctx, 90*time.Second, func() error { return warns(false) }); err != nil {
		return err
	}
	if now, err := s.whole(ctx); err != nil || now != holder {
		return errors.Join(err, errors.New("the holder is no longer "+holder.Host.Name))
	}
	return nil
}
