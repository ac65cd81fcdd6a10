package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/cmd/vipd/doctor"
	"github.com/vipd/vipd/cmd/vipd/internal/margin"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/daemon"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/report/progress"
	"github.com/vipd/vipd/store"
	"github.com/vipd/vipd/vip"
)

func checkCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:     "check [FILE…]",
		GroupID: groupHost,
		Short:   "Validate the configuration, without a daemon",
		Long: `Validate the configuration against this host and show the effective settings. Up to
20 errors are listed with their location. As root, it also tests whether the kernel can
load the gate. Nothing is changed, and no check or hook is run. Fence agents and OCF
agents are run for their metadata, and OCF agents also for validate-all.

With FILE arguments, only the files are validated, so they may be for other hosts.
The FILE - is standard input. The exit code is 2 if a file is invalid.`,
		Example: "  vipd check\n  vipd check hosts/*.yaml",
	}
	c.RunE = func(c *cobra.Command, files []string) error {
		if len(files) == 0 {
			return o.showVerdicts(c, checkHost(c, o.config))
		}
		var verdicts []verdict
		for _, file := range files {
			v, err := interruptible(c.Context(), func() (verdict, error) { return checkFile(file, c.InOrStdin()), nil })
			if err != nil {
				return err
			}
			verdicts = append(verdicts, v)
		}
		return o.showVerdicts(c, verdicts...)
	}
	return o.withOutputFlag(c)
}

// checkHost validates a file against this host.
func checkHost(c *cobra.Command, file string) verdict {
	cfg, err := interruptible(c.Context(), func() (*config.Config, error) { return config.Load(file) })
	if err == nil {
		if err = cfg.CheckHost(); err != nil {
			c.PrintErr(consequence(err))
		}
	}
	_, end := progress.Begin(c.Context(), "the tests of the gate, the units and the agents")
	defer end()
	if err == nil {
		err = daemon.Try(c.Context(), cfg)
	}
	if err != nil { // as on keepalived's master, whose scripts need the review too
		v := refused(file, err)
		v.warn(scriptWarnings(cfg))
		return v
	}
	return accepted(file, configText(cfg), slices.Concat(hostWarnings(c.Context(), cfg), scriptWarnings(cfg), fileWarnings(cfg)))
}

// scriptWarnings returns the commands in the scripts that depend on keepalived. cfg may be nil.
func scriptWarnings(cfg *config.Config) (warnings []error) {
	if cfg != nil {
		for _, d := range doctor.ScriptWarnings(cfg) {
			warnings = append(warnings, d.Err())
		}
	}
	return warnings
}

// checkFile validates a file that may be for another host.
func checkFile(file string, stdin io.Reader) verdict {
	cfg, err := config.Vet(file, stdin)
	if err != nil {
		return refused(file, err)
	}
	warnings := fileWarnings(cfg)
	for _, group := range cfg.All() {
		if err := doctor.ShortWatchdog(group); err != nil {
			warnings = append(warnings, err)
		}
	}
	return accepted(file, cfg.File+": ok", warnings)
}

// fileWarnings returns the warnings that apply to the file on any host.
func fileWarnings(cfg *config.Config) (warnings []error) {
	for _, group := range cfg.All() {
		warnings = append(warnings, group.Warnings()...)
		if d := longestStop(group); d > unitStopTimeout {
			warnings = append(warnings, hint.New(fmt.Sprintf("%s: a planned stop may take %s, and vipd.service allows %s",
				cfg.File, config.FormatDuration(d), config.FormatDuration(unitStopTimeout)),
				"give the unit a longer TimeoutStopSec"))
		}
		if port := group.Probe.Listen.Port(); port >= unprivileged {
			warnings = append(warnings, hint.New(fmt.Sprintf("%s: while vipd is stopped, any user of the host can answer load balancers on port %d", cfg.File, port),
				fmt.Sprintf("use a port below %d for probe.listen", unprivileged)))
		}
	}
	return warnings
}

// hostWarnings returns the warnings that are specific to this host.
func hostWarnings(ctx context.Context, cfg *config.Config) (warnings []error) {
	if datadir.MachineID() == "" {
		warnings = append(warnings, daemon.ErrNoMachineID)
	}
	for _, a := range cfg.Floating() {
		if own, wider := networkOn(a); wider {
			warnings = append(warnings, hint.New(fmt.Sprintf("while this host holds %s, it looks for all of %s on %s itself, where its own network is %s: "+
				"hosts behind a router, the peers among them, are out of reach then", a.Prefix.Addr(), a.Prefix.Masked(), a.Interface, own),
				"write "+a.Prefix.Addr().String()+", or the prefix length of the host's own address"))
		}
	}
	for _, d := range doctor.UnitWarnings(ctx, cfg) {
		warnings = append(warnings, d.Err())
	}
	for _, group := range cfg.All() {
		if err := margin.WithAgents(ctx, group, cfg.AgentHost(group.Group)); err != nil {
			warnings = append(warnings, err)
		}
	}
	if err := tryAdmin(ctx, cfg.Admin); err != nil {
		warnings = append(warnings, err)
	}
	if cfg.Witness.URL != "" && !pair.IsURL(cfg.Witness.URL) {
		for _, f := range doctor.TryStore(ctx, cfg.Witness, cfg.Detect, doctor.OpenAndTry) {
			warnings = append(warnings, hint.New(control.Because(f.What, f.Why), f.Remedy))
		}
	} else if err := store.CheckFile(cfg.Witness.CredentialsFile); err != nil {
		warnings = append(warnings, err)
	}
	return warnings
}

// tryAdmin returns why the admin endpoint could not start, or nil. It listens
// on an ephemeral port of admin.listen's address, since a running daemon may
// have the configured port.
func tryAdmin(ctx context.Context, admin config.Admin) error {
	at := admin.Listen
	if !at.IsValid() {
		return nil
	}
	if err := admin.TLS.Check(); err != nil {
		return fmt.Errorf("monitoring cannot reach this host: %w", err)
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", netip.AddrPortFrom(at.Addr(), 0).String())
	if err != nil {
		return hint.New(fmt.Sprintf("cannot listen for monitoring on %s: %v", at, errors.Unwrap(err)),
			"set admin.listen to an address of this host: `ip -brief address` shows them")
	}
	return listener.Close()
}

// networkOn returns the host's own subnet on a VIP's interface, and whether the
// VIP's prefix is wider.
func networkOn(a vip.Address) (own netip.Prefix, wider bool) {
	link, err := net.InterfaceByName(a.Interface)
	if err != nil || a.Prefix.IsSingleIP() {
		return own, false
	}
	addrs, _ := link.Addrs() // on error there is nothing to report
	for _, addr := range addrs {
		p, err := netip.ParsePrefix(addr.String())
		if err == nil && p.Overlaps(a.Prefix) && (!own.IsValid() || p.Bits() < own.Bits()) { // take the widest: VIPs may be bound as /32
			own = p.Masked()
		}
	}
	return own, own.Bits() > a.Prefix.Bits()
}

// consequence says what the daemon would do despite the problems, if some of
// them do not prevent it from starting.
func consequence(err error) string {
	problems, ok := errors.AsType[*config.Errors](err)
	if !ok {
		return ""
	}
	var serious []string
	for _, p := range problems.Problems {
		if line := strconv.Itoa(p.Line); p.Prevents != config.Holding && !slices.Contains(serious, line) {
			serious = append(serious, line)
		}
	}
	switch len(serious) {
	case 0:
		return "vipd: with this, vipd starts and votes, but cannot hold the VIP until this is fixed:\n"
	case len(problems.Problems):
		return ""
	}
	return fmt.Sprintf("vipd: line %s keeps vipd from starting; the rest only from holding the VIP:\n", strings.Join(serious, ", "))
}

// unprivileged is the first port that any user may listen on (ip_unprivileged_port_start in ip-sysctl).
const unprivileged = 1024

// unitStopTimeout is the TimeoutStopSec of the shipped units.
const unitStopTimeout = 2 * time.Minute

// longestStop returns the worst-case duration of a graceful stop: the drain
// time or the wait for the load balancer, plus three hooks. These are a hook
// that is already running, the successor's prepare hook, and the STOP hook. The
// first and the last may each run two scripts, and the first may be the fence agent.
func longestStop(c *config.Config) time.Duration {
	longest := c.DrainTime + c.LongestProbeWait()
	var notify time.Duration
	if c.Hooks.Notifies() {
		notify = c.Hooks.Timeout
		longest += c.Hooks.Timeout
	}
	if len(c.Hooks.States) > 0 && len(c.Hooks.Notify) > 0 {
		notify *= 2
	}
	running := notify
	for _, s := range c.Hooks.Scripts() {
		if s.Name == "fence" {
			running = max(running, c.Hooks.TimeoutOf(s))
		}
	}
	return longest + running + notify
}
