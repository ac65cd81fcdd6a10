package drill

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip"
)

// activeWatch is this host's running probe of the service.
type activeWatch struct {
	end  context.CancelFunc
	seen chan cluster.DrillView
}

// beginWatch starts probing the service until endWatch is called, or for at
// most limit in case the conductor fails.
func (r *Runner) beginWatch(ctx context.Context, target string, limit time.Duration) error {
	ctx, end := context.WithTimeout(context.WithoutCancel(ctx), limit)
	w := &activeWatch{end, make(chan cluster.DrillView, 1)}
	err := r.background(func(running context.Context) {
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

// endWatch stops probing and returns the result, or nil if this host was not
// probing.
func (r *Runner) endWatch() *cluster.DrillView {
	w := r.watching.Swap(nil)
	if w == nil {
		return nil
	}
	w.end()
	seen := <-w.seen
	return &seen
}

// watch probes the service until ctx is done. target is a URL on a VIP;
// tcp://IP:PORT means a TCP connect.
func (r *Runner) watch(ctx context.Context, target string) cluster.DrillView {
	v := cluster.DrillView{Host: r.Settings().Node.Name, Target: r.Settings().Redact()(target)}
	if r.Settings().NoAddress {
		v.Failure = "the group has no VIP"
		return v
	}
	probe, ip := lanwatch.ServiceProbe(target)
	if probe == nil {
		v.Failure = "the service's port is unknown: set drill.probe in the holder's configuration"
		return v
	}
	two := make(chan string, 1)
	go func() {
		two <- haveTwoAnswered(r.WatchClaimants(ctx, ip))
	}()
	seen := r.WatchProbe(ctx, probe)
	v.Asked = seen.Asked
	v.Lost = seen.Lost
	v.Outage = seen.Outage
	v.Two = <-two
	if seen.Lost == seen.Asked {
		v.Failure = cluster.Brief("it got no answer at any time: " + hint.Text(seen.Last))
	}
	return v
}

// haveTwoAnswered says whether two hosts answered for the VIP at the same time.
// The VIP moves in a drill, so a single host that answered throughout is not a
// member, but a cloud network that answers for every address.
func haveTwoAnswered(seen vip.Claimants, err error) string {
	switch {
	case err != nil:
		return "not known: " + hint.Text(err)
	case seen.Together:
		return "yes"
	case len(seen.Hosts) < 2:
		return "not known: the network does not show which host has the VIP"
	}
	return "no"
}
