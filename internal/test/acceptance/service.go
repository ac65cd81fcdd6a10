package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/test/lab"
)

// killApache kills Apache on the holder as Debian ships it. apache2.service has Restart=on-abort, so
// systemd starts Apache again, usually before vipd has counted enough failures. Either may bring the
// page back.
func (s *site) killApache(ctx context.Context) error {
	holder, err := s.whole(ctx)
	if err != nil {
		return err
	}
	if _, err := s.outlivesApache(ctx, holder); err != nil {
		return err
	}
	_, err = run(ctx, holder, "vipd resume") // in case vipd was quicker than systemd
	return err
}

// killApacheForGood kills an Apache that systemd does not restart, so only a switchover can bring the
// page back. The failed host must show its back-off, and be ready again afterwards.
func (s *site) killApacheForGood(ctx context.Context) (err error) {
	const dropIn = "/run/systemd/system/apache2.service.d"
	holder, err := s.whole(ctx)
	if err != nil {
		return err
	}
	if _, err := run(ctx, holder, "mkdir -p "+dropIn+` && printf '[Service]\nRestart=no\n' >`+dropIn+"/dead.conf && systemctl daemon-reload"); err != nil {
		return err
	}
	defer func() {
		_, undone := run(ctx, holder, "rm -r "+dropIn+" && systemctl daemon-reload && systemctl reset-failed apache2")
		err = errors.Join(err, undone)
	}()
	server, err := s.outlivesApache(ctx, holder)
	if err != nil {
		return err
	}
	if server == holder.Host.Name {
		return fmt.Errorf("the page still comes from %s", server)
	}
	if _, err := run(ctx, holder, "vipd status | grep 'back-off until'"); err != nil {
		return err
	}
	return eventually(ctx, 2*time.Minute, func() error { // the step before may have doubled the back-off
		_, err := run(ctx, holder, "vipd status --check")
		return err
	})
}

// outlivesApache kills all processes of Apache on the holder. The client must get the page again within
// interval × fall of the holder check, Apache's start time, and a second. It returns the host that sends
// the page then.
func (s *site) outlivesApache(ctx context.Context, holder *lab.System) (server string, err error) {
	detection, err := detectionTime(ctx, holder)
	if err != nil {
		return "", err
	}
	start, err := apacheStartTime(ctx, s.others(holder)[0])
	if err != nil {
		return "", err
	}
	limit := detection + start + time.Second
	poller := s.StartPoller(20 * time.Millisecond)
	defer poller.Stop()
	lab.Pause(ctx, 500*time.Millisecond)
	if _, err := run(ctx, holder, "systemctl kill --signal KILL apache2"); err != nil {
		return "", err
	}
	lab.Pause(ctx, limit+2*time.Second) // a late switchover counts too
	outage, server := longestOutage(poller.Polls(time.Time{}))
	s.remark = fmt.Sprintf("no page for %s, then from %s (before: %s); allowed: %s + %s for Apache's start + 1 s",
		lab.Millis(outage), server, holder.Host.Name, lab.Millis(detection), lab.Millis(start))
	if server == "" || outage > limit {
		return "", errors.New("the page was not back in time: " + s.remark)
	}
	return server, nil
}

// holderCheck matches a check with when: holder in the output of vipd check.
var holderCheck = regexp.MustCompile(`interval (\w+), timeout \w+, fall (\d+), rise \d+; on the holder only`)

// detectionTime returns interval × fall of the holder check of a host.
func detectionTime(ctx context.Context, host *lab.System) (time.Duration, error) {
	text, err := run(ctx, host, "vipd check")
	if err != nil {
		return 0, err
	}
	found := holderCheck.FindStringSubmatch(text)
	if found == nil {
		return 0, fmt.Errorf("%s has no check with when: holder:\n%s", host.Host, text)
	}
	interval, err := time.ParseDuration(found[1])
	if err != nil {
		return 0, err
	}
	fall, err := strconv.Atoi(found[2])
	return interval * time.Duration(fall), err
}

// apacheStartTime measures on a standby how long it takes from systemctl start until Apache accepts a
// connection.
func apacheStartTime(ctx context.Context, standby *lab.System) (time.Duration, error) {
	text, err := run(ctx, standby, `set -e
began=$(date +%s%N)
systemctl start apache2
timeout 30 bash -c 'until : </dev/tcp/127.0.0.1/80; do sleep 0.01; done'
echo $(($(date +%s%N) - began))ns
systemctl stop apache2`)
	if err != nil {
		return 0, err
	}
	return time.ParseDuration(strings.TrimSpace(text))
}

// longestOutage returns the longest time between two pages, and who sent the last page. The name is
// empty if the last request failed.
func longestOutage(polls []lab.Poll) (longest time.Duration, server string) {
	var arrivals []time.Time
	for _, p := range polls {
		if server = ""; p.Err == nil {
			arrivals, server = append(arrivals, p.At.Add(p.Took)), p.Page
		}
	}
	slices.SortFunc(arrivals, time.Time.Compare)
	for i := 1; i < len(arrivals); i++ {
		longest = max(longest, arrivals[i].Sub(arrivals[i-1]))
	}
	return longest, server
}
