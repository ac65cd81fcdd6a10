package drill

import (
	"context"
	"time"

	"github.com/vipd/vipd/daemon/internal/netcheck"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/vip"
)

// watching is the watch of this host over the service.
type watching struct {
	end  context.CancelFunc
	seen chan cluster.DrillView
}

// beginWatch begins to watch the service, until endWatch, or for limit: the conductor may be lost.
func (r *Runner) beginWatch(ctx context.Context, target string, limit time.Duration) error {
	ctx, end := context.WithTimeout(context.WithoutCancel(ctx), limit)
	w := &watching{end, make(chan cluster.DrillView, 1)}
	err := r.later(func(running context.Context) {
		defer end()
		defer context.AfterFunc(running, end)()
		w.seen <- r.watch(ctx, target)
	})
	if err != nil {
		end()
		return err
	}
	if before := r.watching.Swap(w); before != nil {
		before.end()
	}
	return nil
}

// endWatch returns what this host has seen; nil if it did not watch.
func (r *Runner) endWatch() *cluster.DrillView {
	w := r.watching.Swap(nil)
	if w == nil {
		return nil
	}
	w.end()
	seen := <-w.seen
	return &seen
}

// watch watches the service until ctx ends. target is a URL on a floating address; tcp://IP:PORT
// stands for a port.
func (r *Runner) watch(ctx context.Context, target string) cluster.DrillView {
	v := cluster.DrillView{Host: r.Settings().Node.Name, Target: r.Settings().Redact()(target)}
	probe, ip := netcheck.ServiceProbe(target)
	if probe == nil {
		v.Failure = "it is not known where the service listens: write drill.probe into the file of the holder"
		return v
	}
	two := make(chan string, 1)
	go func() {
		two <- haveTwoAnswered(vip.WatchClaimants(ctx, ip))
	}()
	seen := health.Watch(ctx, probe)
	v.Asked, v.Lost, v.Outage, v.Two = seen.Asked, seen.Lost, seen.Outage, <-two
	if seen.Lost == seen.Asked {
		v.Failure = cluster.Brief("it got no answer at any time: " + hint.Text(seen.Last))
	}
	return v
}

// haveTwoAnswered says whether two hosts had the address at the same time, as the network has answered.
// In a drill the address moves. So if one host answered all questions, that host is not a member, but a
// cloud that answers for all addresses.
func haveTwoAnswered(seen vip.Claimants, err error) string {
	switch {
	case err != nil:
		return "not known: " + hint.Text(err)
	case seen.Together:
		return "yes"
	case len(seen.Hosts) < 2:
		return "not known: the network does not say which host has the address"
	}
	return "no"
}
