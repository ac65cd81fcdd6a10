package agent

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/hint"
)

// Mover is the part of the election that switchovers use. Any method may block.
type Mover interface {
	// Successor returns the member target if it can take over and its fitness is
	// at least least. If target is empty, it returns the best such member.
	Successor(ctx context.Context, target string, least lease.Fitness) (cluster.Member, error)
	// Prepare asks a member to run its prepare hook.
	Prepare(ctx context.Context, to cluster.Member) error
	// Arrange records the reason for the upcoming switchover, and returns once its election will wait for no disk. Unless
	// m names the successor, the result may be another than to.
	Arrange(ctx context.Context, to cluster.Member, m switchover.Move) (cluster.Member, error)
	// HandOver gives up the lease of a term; term 0 means the current lease.
	HandOver(ctx context.Context, to cluster.Member, term uint64) error
	// Bequeath sends this host's client connection list to the new holder.
	Bequeath(ctx context.Context, to cluster.Member, connections []cluster.Connection) error
	// Preempt asks the leader to hand over to this host.
	Preempt(ctx context.Context, reason string) error
}

// findSuccessor looks for a successor.
func (a *Agent) findSuccessor(ctx context.Context, x FindSuccessor) Found {
	to, err := a.cfg.Mover.Successor(ctx, x.Target, x.Least)
	if err != nil {
		return Found{Request: x.Request, Err: err}
	}
	return Found{Request: x.Request, To: &to}
}

// prepareMove takes the steps that x requests.
func (a *Agent) prepareMove(ctx context.Context, x Prepare) Prepared {
	if err := a.prepareSuccessor(ctx, x); err != nil || x.Arranged {
		return Prepared{ID: x.ID, Err: err}
	}
	to, err := a.cfg.Mover.Arrange(ctx, x.To, switchover.Move{Target: x.Target, Reason: x.Reason, Cause: x.Cause})
	if err != nil || to.ID == x.To.ID {
		return Prepared{ID: x.ID, Err: err, Unarranged: err != nil}
	}
	return Prepared{ID: x.ID, Instead: &to}
}

// prepareSuccessor warms up and rechecks the successor as x requests.
func (a *Agent) prepareSuccessor(ctx context.Context, x Prepare) error {
	if x.Warm {
		warming := ctx
		cancel := context.CancelFunc(func() {})
		if limit := a.State().Policy.PrepareLimit; limit > 0 {
			warming, cancel = context.WithTimeoutCause(ctx, limit, fmt.Errorf("timed out after %s", limit))
		}
		defer cancel()
		if err := a.cfg.Mover.Prepare(warming, x.To); err != nil {
			return err
		}
	}
	// The successor is checked after its warm-up, during which it may have failed.
	if x.Recheck {
		least := lease.Ready
		if !x.To.Healthy {
			least = lease.Unwell
		}
		if _, err := a.cfg.Mover.Successor(ctx, x.To.ID, least); err != nil {
			return err
		}
	}
	return nil
}

// handOver gives up the lease. If the clean release is not recorded, the next
// holder may fence this host.
func (a *Agent) handOver(ctx context.Context, x HandOver) error {
	a.cfg.Record.Flush(ctx)
	// The release is recorded before the lease goes, so that the successor finds the record when it decides on a fence.
	if x.Released != 0 {
		if err := a.cfg.Holders.Released(x.Released); err != nil {
			a.cfg.Log.Warn("cannot record the clean release; the next holder may fence this host", zap.String("error", hint.Text(err)))
		}
	}
	if x.To == nil {
		return nil
	}
	if err := a.cfg.Mover.HandOver(ctx, *x.To, x.Term); err != nil {
		return err
	}
	// The list is sent only after a successful handover. After a failure, the connections may resume here.
	a.background.Go(func() { a.sendConnections(ctx, *x.To) })
	return nil
}

const (
	// sendConnectionsTimeout is long, since the successor is busy starting its service and nothing waits for the call.
	sendConnectionsTimeout = 10 * time.Second
	// sendConnectionsAtExit is how long the call goes on in a shutdown. It leaves time to drop the sockets.
	sendConnectionsAtExit = shutdownTimeout * 3 / 4
	// timePerConnection lengthens both.
	timePerConnection = 200 * time.Microsecond
)

// sendConnections sends the connection list to the new holder, which resets the
// connections once its service is up; a client that was reset earlier would
// reconnect too soon. This host only drops its sockets: its gate is closed, so
// no reset reaches the clients. The switchover does not wait, since the kernel
// walks all sockets of the host for the list.
func (a *Agent) sendConnections(ctx context.Context, to cluster.Member) {
	connections := a.takeConnections()
	if len(connections) == 0 {
		return
	}
	extra := time.Duration(len(connections)) * timePerConnection
	sending, cancel := context.WithTimeout(context.WithoutCancel(ctx), sendConnectionsTimeout+extra)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(sendConnectionsAtExit+extra, cancel) })
	defer stop()
	// The lease is read only after this call, which may take seconds.
	a.logResetError(a.cfg.Mover.Bequeath(sending, to, connections))
	if !a.cfg.Election.Lease().Held { // otherwise the VIPs are back, with new connections
		a.logResetError(a.cfg.Kernel.ResetConnections())
	}
}

// takeConnections returns the connections that clients may still believe in, also those whose sockets have gone since the
// VIPs were removed.
func (a *Agent) takeConnections() []cluster.Connection {
	connections, err := a.cfg.Kernel.Connections()
	a.logResetError(err)
	for _, earlier := range []*[]cluster.Connection{a.dropped.Swap(nil), a.kept.Swap(nil)} {
		if earlier != nil {
			connections = append(connections, *earlier...)
		}
	}
	slices.SortFunc(connections, func(x, y cluster.Connection) int {
		return cmp.Or(x.Client.Compare(y.Client), x.Address.Compare(y.Address))
	})
	return slices.Compact(connections)
}

// noteKept follows an action on the kernel. After an unbind, noteKept lists the connections that are kept without a
// successor, since the service may abort them behind the closed gate, which drops the resets.
func (a *Agent) noteKept(after Action) {
	switch s := a.State(); after.(type) {
	case Bind:
		a.kept.Store(nil)
	case Unbind:
		if s.Connections.Kept && s.Move.To == nil {
			a.background.Go(func() {
				connections, _ := a.cfg.Kernel.Connections() // [Agent.takeConnections] reports any lasting failure
				a.kept.Store(&connections)
			})
		}
	}
}

// bequeathToAll sends the list of the kept connections to all other hosts, because this daemon ends before it knows its
// successor. Nothing is reset on a guess: a host uses the list only once it holds, and the sockets stay.
func (a *Agent) bequeathToAll(ctx context.Context) {
	if a.cfg.OtherHosts == nil {
		return
	}
	connections := a.takeConnections()
	if len(connections) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sendConnectionsAtExit+time.Duration(len(connections))*timePerConnection)
	defer cancel()
	var sending sync.WaitGroup
	for _, to := range a.cfg.OtherHosts() {
		sending.Go(func() { a.logResetError(a.cfg.Mover.Bequeath(ctx, to, connections)) })
	}
	sending.Wait()
}

// dropConnections closes the sockets of the connections, and keeps their list for [Agent.sendConnections].
func (a *Agent) dropConnections() {
	connections, err := a.cfg.Kernel.Connections()
	a.logResetError(err)
	if len(connections) == 0 || a.State().Addresses.Bound { // the switchover has been aborted
		return
	}
	// The list is kept first, since the kernel cannot name a connection whose socket has gone.
	a.dropped.Store(&connections)
	a.logResetError(a.cfg.Kernel.ResetConnections())
}

// bequeath sends the connection list to a host that has taken over without a switchover.
func (a *Agent) bequeath(ctx context.Context) {
	if a.cfg.LastHolder == nil {
		return
	}
	if to, found := a.cfg.LastHolder(); found {
		a.sendConnections(ctx, to)
	}
}

func (a *Agent) logResetError(err error) {
	if err != nil {
		a.cfg.Log.Warn("clients with open connections may notice the move late", zap.String("error", hint.Text(err)))
	}
}
