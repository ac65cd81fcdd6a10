package main

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/view/statustext"
	"github.com/vipd/vipd/vip"
)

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
	lines := append([]string{c.File + ": ok"}, display.Table(rows)...)
	for _, group := range c.Groups {
		lines = append(lines, "group "+group.Group)
		for _, line := range display.Table(holderRows(group)) {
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
	frozen := "if " + s.Unit + " is suspended, as by SIGSTOP, it is killed and the VIP moves; "
	waits := "clients wait for its stop, up to " + config.FormatDuration(s.StopTimeout) + ": shorten its TimeoutStopSec"
	switch checked := len(c.Checks) > 0; {
	case s.Liveness.IsValid() && checked:
		return frozen + "if it deadlocks, " + waits
	case s.Liveness.IsValid():
		return frozen + "if it has no free worker or deadlocks, vipd only warns"
	case checked:
		return "if " + s.Unit + " hangs, " + waits + remedy
	}
	return "a hang of " + s.Unit + " goes unnoticed without a check" + remedy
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
	return text
}

func hookLimit(c hooks.Config) string {
	if c.Detach {
		return "detached"
	}
	return "timeout " + config.FormatDuration(c.Timeout)
}

func hookRows(c *config.Config) [][]string {
	if !c.RunsService() {
		return [][]string{{"notify", "none"}}
	}
	var rows [][]string
	for i, script := range slices.DeleteFunc(c.Hooks.Scripts(), hooks.Script.IsAgent) {
		text := strings.Join(script.Command, " ")
		if i == 0 {
			text += "; " + hookLimit(c.Hooks) + asUser(c.Hooks.User.Name)
		}
		if script.Name == "fence" {
			text += fenceFailureText(c)
		}
		rows = append(rows, []string{script.Name, text})
	}
	if c.StopLast {
		rows = append(rows, []string{"stop_last", "in a switchover the service is stopped after the VIP has moved"})
	} else if wait := longestStopHooks(c.Hooks); wait > 0 && !c.Hooks.Detach { // a detached hook is awaited for a second only
		rows = append(rows, []string{"hang", hungHookText(c, wait)})
	}
	return rows
}

// longestStopHooks returns how long the hooks of a holder that hands over can take: that of its next state, then notify.
func longestStopHooks(h hooks.Config) (wait time.Duration) {
	if len(h.States["BACKUP"])+len(h.States["FAULT"])+len(h.States["STOP"]) > 0 {
		wait += h.Timeout
	}
	if len(h.Notify) > 0 {
		wait += h.Timeout
	}
	return wait
}

// hungHookText gives the worst case for a hook that hangs with its service, and the remedy.
func hungHookText(c *config.Config, wait time.Duration) string {
	text := "if the hooks hang with the service, the VIP moves up to " + config.FormatDuration(wait) + " later: shorten hooks.timeout"
	if c.Fences() || c.VIPAfter != "" {
		return text
	}
	return text + ", or set hooks.stop_last if the service may briefly run on two hosts"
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
