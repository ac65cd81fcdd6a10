package daemon

import (
	"context"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/placement"
)

// Session is the daemon's run during one cluster membership. It starts when the
// daemon starts or after the host has left a cluster, and ends when the daemon
// stops or the host leaves. Its methods are safe for concurrent use.
type Session struct {
	group *group
	run   func(context.Context) error
	stop  func()
}

// Node returns the session's election node.
func (s *Session) Node() *election.Node { return s.group.node }

// Agent returns the session's agent, which manages the VIPs and the service.
func (s *Session) Agent() *agent.Agent { return s.group.agent }

// Run runs the session until [Session.Stop] is called or ctx is done, and
// everything has been released. It then returns nil or a [*RehearsedError]. Any
// other error is a failure, or [election.ErrLeft].
func (s *Session) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, s.stop)()
	return s.run(context.WithoutCancel(ctx))
}

// Stop starts a graceful shutdown: stop the service, remove the VIPs and hand
// over. Run then returns. A second call skips the successor's warm-up and the
// drain time. A third also stops waiting for hooks.
func (s *Session) Stop() { s.stop() }

// Answering reports whether load balancers should send traffic to this host. It
// reads the lease directly, since the agent may lag.
func (s *Session) Answering() bool { return s.group.vips.Tenure().Stage == placement.Answering }

// Scrape returns this host's metrics. It contacts no other host and does not
// block.
func (s *Session) Scrape() control.Scrape { return s.group.api.Scrape() }

// RehearsedError is returned by [Session.Run] when a drill has stopped vipd.
// The caller then opens a new session, as after a restart.
type RehearsedError struct {
	Steps []cluster.DrillStep // what this host did, for the next session to report
}

func (*RehearsedError) Error() string { return "vipd was stopped in a drill, and starts again" }
