package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/cmd/vipd/doctor"
	"github.com/vipd/vipd/cmd/vipd/internal/margin"
	"github.com/vipd/vipd/cmd/vipd/statustext"
	"github.com/vipd/vipd/cmd/vipd/terminal"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/daemon"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/report/progress"
	"github.com/vipd/vipd/internal/watchdog"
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

// configText describes the effective configuration, including defaults.
func configText(c *config.Config) string {
	rows := [][]string{{"node", fmt.Sprintf("%s at %s", c.Node.Name, c.Node.Address)}}
	if c.Node.Witness {
		rows = append(rows, []string{"witness", statustext.WitnessRole})
	}
	rows = append(rows, []string{"detect", config.FormatDuration(c.Detect)})
	if c.HasVIP() {
		rows = append(rows, holderRows(c)...)
	}
	if len(c.Formation.Expect) > 0 {
		rows = append(rows, []string{"cluster", formationText(c.Formation)})
	}
	if mode, _ := pair.ParseURL(c.Witness.URL); mode != "" {
		rows = append(rows, []string{"pair", "in the mode " + string(mode) + " when the second host joins; afterwards only `vipd pair` changes the mode"})
	} else if c.Witness.URL != "" {
		rows = append(rows, []string{"witness", "in " + c.Witness.URL + " as soon as the cluster has two hosts"})
	}
	if c.AllowTwoVoters {
		rows = append(rows, []string{"voters", "two are allowed: losing either stops the service (allow_two_voters)"})
	}
	if c.ScheduledEvents {
		rows = append(rows, []string{"azure", "the VIP leaves a host before Azure interrupts that host (scheduled_events)"})
	}
	if c.Admin.Listen.IsValid() {
		rows = append(rows, []string{"admin", c.Admin.URL("/metrics") + ", page: " + c.Admin.URL("/ui")})
	}
	rows = append(rows, []string{"data_dir", c.DataDir}, []string{"socket", c.Socket})
	lines := append([]string{c.File + ": ok"}, terminal.Table(rows)...)
	for _, group := range c.Groups {
		lines = append(lines, "group "+group.Group)
		for _, line := range terminal.Table(holderRows(group)) {
			lines = append(lines, "  "+line)
		}
	}
	return strings.Join(lines, "\n  ")
}

// holderRows describes the settings of a host that can hold the VIPs.
func holderRows(c *config.Config) [][]string {
	rows := [][]string{{"priority", priorityText(c)}}
	for _, a := range c.VIP.Addresses {
		rows = append(rows, []string{"address", fmt.Sprintf("%s on %s", control.Address(a.Prefix.String()), a.Interface)})
	}
	for _, r := range c.VIP.Routing.Routes {
		rows = append(rows, []string{"route", r.String()})
	}
	for _, r := range c.VIP.Routing.Rules {
		rows = append(rows, []string{"rule", r.String()})
	}
	switch {
	case c.NoAddress:
		rows = append(rows, []string{"address", "none: no gate stops the service of a host that has lost the lease"})
	case !c.VIP.Announce:
		rows = append(rows, []string{"announce", "moves are not announced to neighbours (announce: false)"})
	case slices.ContainsFunc(c.VIP.Addresses, func(a vip.Address) bool { return a.Interface == "lo" }):
		rows = append(rows, []string{"announce", "moves are not announced on lo, which is for load balancers with direct server return"})
	}
	if c.VIP.NoForward {
		rows = append(rows, []string{"forward", "guests and containers behind this host reach the VIP only while it holds (forward: false)"})
	}
	if c.VIP.Relay != nil {
		rows = append(rows, []string{"relay", relayText(c.VIP.Relay.Direct)})
	}
	if c.Cloud != nil {
		rows = append(rows, []string{"cloud", config.CloudText(*c.Cloud)})
	}
	for _, s := range c.Services {
		rows = append(rows, []string{"service", s.Unit + ": " + config.ServiceText(s)})
		if strings.HasSuffix(s.Unit, ".service") {
			rows = append(rows, []string{"hang", hangText(c, s)})
		}
		if s.Unit == c.VIPAfter {
			rows = append(rows, []string{"vip_after", "the VIP is bound after " + s.Unit + " has started, and removed before it stops"})
		}
	}
	for _, h := range c.Checks {
		rows = append(rows, []string{"check", h.Name + ": " + config.CheckText(h)})
	}
	unhealthy := "if no host is healthy, the best of them holds (all_unhealthy: hold)"
	if c.ReleaseUnwell {
		unhealthy = "if no host is healthy, nobody holds (all_unhealthy: release)"
	}
	rows = append(rows, []string{"unhealthy", unhealthy})
	if c.DrainTime > 0 {
		rows = append(rows, []string{"drain", config.FormatDuration(c.DrainTime)})
	}
	if c.Probe.Listen.IsValid() {
		rows = append(rows, []string{"probe", probeText(c.Probe)})
	}
	return slices.Concat(rows, hookRows(c), fencingRows(c))
}

// hangText gives the worst case for a unit that hangs, and the remedy.
func hangText(c *config.Config, s config.Service) string {
	const remedy = "; a web server or proxy can have the key liveness"
	switch {
	case s.Liveness.IsValid():
		return "if " + s.Unit + " stops answering, it is killed and the VIP moves"
	case len(c.Checks) == 0:
		return "a hang of " + s.Unit + " goes unnoticed without a check" + remedy
	}
	return "if " + s.Unit + " hangs, clients wait for its stop, up to " + config.FormatDuration(s.StopTimeout) + ": shorten its TimeoutStopSec" + remedy
}

func formationText(f config.Formation) string {
	var hosts []string
	for _, address := range f.Expect {
		hosts = append(hosts, address.String())
	}
	return fmt.Sprintf("automatic bootstrap with %s; secret in %s", strings.Join(hosts, ", "), f.SecretFile)
}

// priorityText gives the priority, its range with all checks, and whether this host preempts.
func priorityText(c *config.Config) string {
	var failing, healthy []cluster.Check
	for _, h := range c.Checks {
		failing = append(failing, cluster.Check{Weight: h.Weight})
		healthy = append(healthy, cluster.Check{Weight: h.Weight, Healthy: true})
	}
	least := cluster.Priority(c.Node.Priority, failing)
	most := cluster.Priority(c.Node.Priority, healthy)
	text := strconv.Itoa(c.Node.Priority)
	if least != most {
		text += fmt.Sprintf(", with its checks %d to %d", least, most)
	}
	if c.Preempt {
		return fmt.Sprintf("%s; preempts after %s", text, config.FormatDuration(c.PreemptDelay))
	}
	return text + "; does not preempt"
}

func relayText(direct bool) string {
	if direct {
		return "while another host holds, packets are relayed to it, and it replies directly (relay: direct)"
	}
	return "while another host holds, packets are relayed to it, and replies leave through this host (relay: true)"
}

func probeText(p config.Probe) string {
	text := "http://" + p.Listen.String()
	if p.OnlyHolder {
		text += ", yes on the holder only"
	}
	if p.WaitForHook {
		text += ", yes once MASTER has succeeded"
	}
	if p.Threshold > 1 {
		text += fmt.Sprintf(", the load balancer wants %d successes", p.Threshold)
	}
	return text
}

func hookRows(c *config.Config) [][]string {
	if !c.RunsService() {
		return [][]string{{"notify", "none"}}
	}
	var rows [][]string
	for i, script := range slices.DeleteFunc(c.Hooks.Scripts(), hooks.Script.IsAgent) {
		text := strings.Join(script.Command, " ")
		if i == 0 {
			text += "; timeout " + config.FormatDuration(c.Hooks.Timeout) + asUser(c.Hooks.User.Name)
		}
		if script.Name == "fence" {
			text += fenceFailureText(c)
		}
		rows = append(rows, []string{script.Name, text})
	}
	if c.StopLast {
		rows = append(rows, []string{"stop_last", "in a switchover the service is stopped after the VIP has moved"})
	}
	return rows
}

// fencingRows describes the watchdog and the fence agent, without its parameters.
func fencingRows(c *config.Config) [][]string {
	var rows [][]string
	if w := c.Watchdog; w.Device != "" {
		wait := watchdog.Wait(new(watchdog.System).LatestReset(w)).Round(time.Second)
		rows = append(rows, []string{"watchdog", fmt.Sprintf("%s resets this host %s after a lost lease unless the service has stopped; a successor waits %s",
			w.Device, config.FormatDuration(w.Timeout), config.FormatDuration(wait))})
		if mayBePair := c.Hooks.Agent == nil || len(c.Hooks.Agent.Targets) <= 2; mayBePair {
			rows = append(rows, []string{"", "a watchdog does not help a pair whose fence device dies with its host; that needs a witness"})
		}
	}
	d := c.Hooks.Agent
	if d == nil {
		return rows
	}
	hosts := strings.Join(slices.Sorted(maps.Keys(d.Targets)), ", ")
	text := fmt.Sprintf("%s for %s; timeout %s%s", d.Agent, hosts, config.FormatDuration(d.CallTimeout()), fenceFailureText(c))
	if filepath.Base(d.Agent) == "fence_dummy" {
		text += "; for tests only: it switches nothing off"
	}
	return append(rows, []string{"fencing", text})
}

func fenceFailureText(c *config.Config) string {
	if c.FenceProceeds {
		return "; proceeds if it fails"
	}
	return "; waits until it succeeds"
}

// asUser names the user of a script, if a user is configured.
func asUser(name string) string {
	if name == "" {
		return ""
	}
	return ", user " + name
}
