package hooks

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/overtime"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/scriptrunner"
)

// Config lists the scripts that a Runner calls and the instance details passed
// to them.
type Config struct {
	// Notify is the script to run on every state change: a program and its
	// arguments, run without a shell. Empty means no script.
	Notify []string
	// States maps MASTER, BACKUP, FAULT and STOP to a script that runs on
	// entering that state, before Notify. These scripts get no extra arguments.
	States map[string][]string
	// Prepare is the script to run on the successor before a switchover. It is
	// called like Notify. Empty means no script.
	Prepare []string
	// Fence is the script to run on a new holder to cut the previous holder off
	// from shared resources. It is called like Notify. Empty means no script.
	Fence []string
	// Agent is the fence agent that runs in place of Fence, as the user of this process and with its own timeout; nil
	// means none. VetAgent replaces Vet for it, and may be nil.
	Agent    *fence.Device
	VetAgent func() (program.User, error)
	// Event is the script to call for each notable event of the daemon, see [Runner.Tell]. Empty means
	// no script.
	Event []string
	// IgnoreFailure makes [Runner.Notify] log the failure of a script and succeed, as keepalived does.
	IgnoreFailure bool
	// Detach makes [Runner.Notify] wait only a second for each script, and never kill one. It implies IgnoreFailure.
	Detach bool
	// User is the account that runs the scripts.
	User program.User
	// Vet validates a command and returns the account to run it as, overriding
	// User. It is called before every script run, which fails if Vet does. Vet
	// may be nil.
	Vet func(command []string) (program.User, error)
	// Routes says where each script runs, by its name; package config sets it. A
	// script without a route runs as a child of this process.
	Routes map[string]scriptrunner.Route
	// Timeout limits each call, including Vet; on expiry the Runner kills the
	// script's process group. Zero or less means no limit.
	Timeout time.Duration
	// Overtime lets a script for MASTER outlast Timeout while its start is wanted; see package overtime.
	Overtime bool
	// Instance is the name that a script gets after the word INSTANCE.
	Instance string
	// Priority is the last argument of a script, 1 … 254 as in keepalived.
	Priority int
	// Addresses are the VIPs, for VIPD_ADDRESSES.
	Addresses []string
	// Interface is the interface of the first VIP, for VIPD_INTERFACE.
	Interface string
}

// Notifies reports whether any script runs on state changes.
func (c Config) Notifies() bool { return len(c.Notify) > 0 || len(c.States) > 0 }

// Script is one of the operator's scripts.
type Script struct {
	Name    string   // configuration key under hooks
	Command []string // the program and its arguments; empty if not configured
	plain   bool     // no keepalived arguments are appended
	// started is called when the process of a detached run exists. It is nil for any other run.
	started func()

	// A fence agent has these in place of the hooks' settings.
	agent *fence.Device
	vet   func() (program.User, error)
	route scriptrunner.Route
}

// IsAgent reports whether the script is the fence agent.
func (s Script) IsAgent() bool { return s.agent != nil }

// TimeoutOf returns the limit for one call of a script.
func (c Config) TimeoutOf(s Script) time.Duration {
	if s.agent != nil {
		return s.agent.CallTimeout()
	}
	return c.Timeout
}

// limit returns a context that ends with the timeout of a script.
func (c Config) limit(ctx context.Context, s Script) (context.Context, context.CancelFunc) {
	timeout := c.TimeoutOf(s)
	if timeout <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, timeout, timeoutError(timeout))
}

// limitIn is like limit for a script that is called with a state.
func (c Config) limitIn(ctx context.Context, s Script, state string) (context.Context, context.CancelFunc) {
	if !c.Overtime || state != "MASTER" {
		return c.limit(ctx, s)
	}
	ctx, cancelLong := context.WithTimeoutCause(ctx, overtime.Longest, timeoutError(overtime.Longest))
	ctx, cancelShort := overtime.Limit(ctx, c.Timeout, timeoutError(c.Timeout))
	return ctx, func() {
		cancelShort()
		cancelLong()
	}
}

// States lists the states that may have a script of their own.
func States() []string { return []string{"MASTER", "BACKUP", "FAULT", "STOP"} }

// Scripts lists the configured scripts.
func (c Config) Scripts() []Script {
	var all []Script
	for _, state := range States() {
		all = append(all, c.forState(state))
	}
	all = append(all, c.notify(), c.prepare(), c.fence(), c.event())
	return slices.DeleteFunc(all, func(s Script) bool { return len(s.Command) == 0 })
}

func (c Config) forState(state string) Script {
	return Script{Name: strings.ToLower(state), Command: c.States[state], plain: true}
}

func (c Config) notify() Script  { return Script{Name: "notify", Command: c.Notify} }
func (c Config) prepare() Script { return Script{Name: "prepare", Command: c.Prepare} }
func (c Config) event() Script   { return Script{Name: "event", Command: c.Event} }

func (c Config) fence() Script {
	if c.Agent != nil {
		return Script{Name: "fence", Command: []string{c.Agent.Agent}, plain: true, agent: c.Agent, vet: c.VetAgent, route: c.Routes["fence"]}
	}
	return Script{Name: "fence", Command: c.Fence}
}

// argv builds a script's command line as keepalived does; see "notify" and
// "notify_master" in keepalived.conf(5).
func (c Config) argv(s Script, e Event) []string {
	argv := slices.Clone(s.Command)
	if s.plain {
		return argv
	}
	return append(argv, "INSTANCE", c.Instance, e.State, strconv.Itoa(c.Priority))
}
