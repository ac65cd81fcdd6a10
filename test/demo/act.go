package main

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/lab"
)

// act is a fault for the demo, with its start and its end.
type act struct {
	title    string
	story    string // what happens to the holder; %s is the holder
	trouble  func(ctx context.Context, s *stage, holder *lab.Host) error
	repaired string // what ends the fault, %s is the host; "" if the fault ends by itself
	repair   func(ctx context.Context, s *stage, h *lab.Host) error
	shown    time.Duration // how long the timeline is shown
	// The page is gone from the start of the fault on, while the host still answers for the address.
	pageFirst bool
}

func acts() []act {
	return []act{
		{
			title: "crash of the leader", story: "every packet to and from %s is dropped, ARP too", shown: 1500 * time.Millisecond,
			trouble:  func(_ context.Context, _ *stage, h *lab.Host) error { return h.Crash() },
			repaired: "%s is back on the network", repair: func(_ context.Context, _ *stage, h *lab.Host) error { return h.Heal() },
		},
		{
			title: "daemon killed", story: "SIGKILL for vipd on %s; systemd starts it again after a second", shown: 1500 * time.Millisecond,
			trouble: send(unix.SIGKILL),
		},
		{
			title: "daemon frozen", story: "SIGSTOP for vipd on %s, and nobody there to take the address off", shown: 1500 * time.Millisecond,
			trouble:  send(unix.SIGSTOP),
			repaired: "SIGCONT: vipd on %s goes on where it stood",
			repair:   func(_ context.Context, s *stage, h *lab.Host) error { return s.Daemons[h].Signal(unix.SIGCONT) },
		},
		{
			title: "peers cut off", story: "%s and its peers no longer hear each other, but clients still reach all of them", shown: 1500 * time.Millisecond,
			trouble:  func(_ context.Context, _ *stage, h *lab.Host) error { return h.CutPeers(lab.Both) },
			repaired: "%s hears its peers again", repair: func(_ context.Context, _ *stage, h *lab.Host) error { return h.Heal() },
		},
		{
			title: "failed check", story: "the health check on %s fails from now on; interval 1 s, fall 2", shown: 2800 * time.Millisecond,
			trouble:  func(_ context.Context, _ *stage, h *lab.Host) error { return h.Sicken() },
			repaired: "the check on %s succeeds again", repair: func(_ context.Context, _ *stage, h *lab.Host) error { return h.Cure() },
		},
		{
			title: "Apache killed", story: "SIGKILL for Apache on %s; the check on the holder notices, interval 1 s, fall 2", shown: 2800 * time.Millisecond,
			trouble:  func(_ context.Context, _ *stage, h *lab.Host) error { return h.KillApache() },
			repaired: "%s would now back off for 30 s; an operator ends that", repair: resume, pageFirst: true,
		},
		{
			title: "planned transfer", story: "an operator types on %s", shown: 1000 * time.Millisecond,
			trouble: func(ctx context.Context, s *stage, h *lab.Host) error {
				_, err := s.types(ctx, h, "transfer")
				return err
			},
		},
	}
}

func send(sig unix.Signal) func(context.Context, *stage, *lab.Host) error {
	return func(_ context.Context, s *stage, h *lab.Host) error { return s.Daemons[h].Signal(sig) }
}

// resume shows the back-off of a host, and ends it.
func resume(ctx context.Context, s *stage, h *lab.Host) error {
	if err := s.awaitPageOfOther(ctx, h); err != nil { // on a busy machine, the switchover may still be under way
		return err
	}
	if _, err := s.types(ctx, h, "status"); err != nil {
		return err
	}
	_, err := s.types(ctx, h, "resume")
	return err
}

// outcome is the result of an act.
type outcome struct {
	title     string
	from, to  string
	nobody    time.Duration
	two       time.Duration
	pageAfter time.Duration // from the last answer of the old holder to the first page of the new one
	lost      int           // requests through the balancer that failed

	timeline lab.Timeline // from shortly before the fault until the end of what was shown
}

// lead is how much time before the fault the timeline shows.
const lead = 200 * time.Millisecond

// perform runs an act, and waits until the cluster is whole again.
func (s *stage) perform(ctx context.Context, number int, a act) (outcome, error) {
	holder, err := s.whole(ctx)
	if err != nil {
		return outcome{}, err
	}
	s.out.heading("%d. %s", number, a.title)
	s.out.line(a.story, holder)
	began, from := time.Now(), s.Prober.Now()
	if err := a.trouble(ctx, s, holder); err != nil {
		return outcome{}, err
	}
	s.out.watch(ctx, s.Prober, from-lead, from+a.shown, from)
	shown := s.Prober.Timeline(from)
	if a.repair != nil {
		s.out.line(a.repaired, holder)
		if err := a.repair(ctx, s, holder); err != nil {
			return outcome{}, err
		}
	}
	heir, err := s.whole(ctx)
	if err != nil {
		return outcome{}, err
	}
	o := outcome{
		title: a.title, from: holder.Name, to: heir.Name,
		nobody: shown.Longest(), two: s.Prober.Timeline(from).Overlap(),
		timeline: s.Prober.Timeline(from-lead).Between(from-lead, from+a.shown),
	}
	gone := began
	if !a.pageFirst {
		gone = began.Add(shown.Last(holder.Name) - from)
	}
	o.pageAfter, o.lost = pages(s.poller.Polls(began), heir.Name, gone)
	s.out.line("%s", o)
	return o, nil
}

// pages returns the time from the old holder's last answer to the first page of the new holder, and
// the number of failed requests.
func pages(polls []lab.Poll, heir string, gone time.Time) (after time.Duration, lost int) {
	for _, v := range polls {
		if v.Err != nil {
			lost++
		}
	}
	i := slices.IndexFunc(polls, func(v lab.Poll) bool { return v.Err == nil && v.Page == heir })
	if i < 0 {
		return -1, lost
	}
	return polls[i].At.Add(polls[i].Took).Sub(gone), lost
}
