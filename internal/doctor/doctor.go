package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/preflight"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/store"
)

// Unknown says what a check could not examine.
type Unknown struct {
	Check  string `json:"check"`
	Reason string `json:"reason"`
}

// Report is the result of all checks. Lists are never nil.
type Report struct {
	Findings []Finding `json:"findings"` // empty if there are no problems
	Unknown  []Unknown `json:"unknown"`
	Well     []string  `json:"well"` // the names of the checks that passed
	Watched  *Watched  `json:"watched"`
}

// Host is the host that is examined.
type Host struct {
	cfg   *config.Config
	watch time.Duration // how long to watch the heartbeats

	files fs.FS // the host's file system, from its root
	// run runs a program, and returns what it prints.
	run func(ctx context.Context, argv ...string) (string, error)
	// clock returns the status of the kernel's clock (adjtimex(2)).
	clock func() (int32, error)
	// listeners returns the listening sockets.
	listeners func() ([]netstate.Listener, error)
	// tryStore tests the store of a witness.
	tryStore func(ctx context.Context, at config.Witness) (store.Speed, error)
	// dataDir is the daemon's test of the disk.
	dataDir hostreport.Probe
	// hasKeepalived says that a keepalived on this host manages a VIP.
	hasKeepalived bool

	// testPorts has the other members connect to this host; nil if the daemon does not respond.
	testPorts func(context.Context, control.PortTest) ([]control.PortResult, error)

	status    control.Status // of the daemon
	statusErr error          // why the daemon does not respond; nil if it does
	watched   *Watched       // what the check "heartbeats" has measured
}

// NewHost returns the host on which this process runs. It asks the daemon of the host for its
// status. watch is how long [Host.Examine] watches the heartbeats.
func NewHost(ctx context.Context, cfg *config.Config, daemon *control.Client, watch time.Duration) *Host {
	h := &Host{
		cfg: cfg, watch: watch, files: os.DirFS("/"), run: program.Output, clock: clockStatus,
		listeners: netstate.Listeners, tryStore: openAndTry,
		dataDir: hostreport.DataDir(cfg.Node.Name, cfg.DataDir), hasKeepalived: preflight.IsContested(cfg),
	}
	h.status, h.statusErr = control.GetStatus.Call(ctx, daemon)
	if h.statusErr == nil {
		h.testPorts = func(ctx context.Context, t control.PortTest) ([]control.PortResult, error) {
			return control.PostTestPorts.Call(ctx, daemon, t)
		}
	}
	return h
}

// check looks for one kind of problem.
type check struct {
	name string // one or two words, for the report
	// run returns the problems found. The error says what it could not examine;
	// it may return both. It must return promptly once ctx is done.
	run func(ctx context.Context, h *Host) ([]Finding, error)
}

// checks lists all checks, in the order of the report. A new one must take seconds or need an operator's judgement.
// Any other problem is the daemon's to find, which the first check reports.
func checks() []check {
	all := []check{
		{daemonCheck, daemonWarns},
		{"configuration", configuration},
		{"kernel", kernel},
		{"ports", ports},
		{"large packets", largePackets},
		{"firewall", firewall},
		{"other programs", otherPrograms},
		{"services", checkServices},
		{"networks on lo", onlyInspections},
		{"IPVS", directRouting},
		{"source check", reversePathFilter},
		{"ARP", answersARP},
		{"probe", probe},
		{"monitoring", monitoring},
		{"disk", disk},
		{"clock", clock},
		{"witness", witnessStore},
		{"fencing", fenceDevices},
		{"heartbeats", heartbeats}, // last, so that no other check disturbs the measurement
	}
	for i := range all {
		all[i] = withInspections(all[i])
	}
	return all
}

// daemonCheck is the name of the check that reports the status.
const daemonCheck = "daemon"

// onlyInspections is a check that has nothing but its rows in [inspections].
func onlyInspections(context.Context, *Host) ([]Finding, error) { return nil, nil }

// checkTimeout is the timeout of a check, in addition to the time for watching the
// heartbeats.
const checkTimeout = 30 * time.Second

// Examine runs all checks in turn. It takes a few seconds, plus the time for
// watching the heartbeats, plus up to half a minute for each check that hangs.
// If ctx is done, it skips the remaining checks and reports what it has
// measured so far.
func (h *Host) Examine(ctx context.Context) Report {
	r := Report{Findings: []Finding{}, Unknown: []Unknown{}, Well: []string{}}
	for _, c := range checks() {
		found, err := c.runWithTimeout(ctx, checkTimeout+h.watch, h)
		for _, f := range found {
			f.Check = c.name
			r.Findings = append(r.Findings, f)
		}
		switch {
		case errors.Is(err, errNotApplicable):
		case err != nil:
			r.Unknown = append(r.Unknown, Unknown{c.name, err.Error()})
		case len(found) == 0:
			r.Well = append(r.Well, c.name)
		}
	}
	r.merge(h.cfg.Node.Name)
	r.Watched = h.watched
	return r
}

// runWithTimeout runs the check, and abandons it if it takes longer than limit.
func (c check) runWithTimeout(ctx context.Context, limit time.Duration, h *Host) ([]Finding, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	ended := make(chan struct{})
	var seen []Finding
	var failed error
	go func() {
		defer close(ended)
		seen, failed = c.run(ctx, h)
	}()
	select {
	case <-ended:
		return seen, failed
	case <-time.After(limit):
		return []Finding{{
			What: fmt.Sprintf("this check has not ended within %s", display.Span(limit)),
			Why:  "a disk or a file server hangs, most likely, and vipd would wait for it too", Remedy: "`dmesg | tail` names the disk",
		}}, nil
	}
}
