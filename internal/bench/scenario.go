package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/lab"
)

// act does something to a host.
type act func(ctx context.Context, a *arena, holder *lab.Host) error

// scenario is a fault with its repair.
type scenario struct {
	id, title   string
	fault, mend act
	seldom      bool          // the number of trials has its own setting
	web         bool          // a planned move, which is also measured under load
	azure       bool          // also measured behind Azure's load balancer
	orderly     bool          // the holder itself hands over
	standby     bool          // the fault hits a standby that relays, and the address stays
	isolates    bool          // the other hosts do not reach the holder
	lasts       time.Duration // 0: until another host answers
	after       func(a *arena, holder *lab.Host, during lab.Timeline) (time.Duration, error)
}

// scenarios lists the repeated faults, in the order of the table.
func scenarios() []scenario {
	return []scenario{
		{id: "crash", title: "host crash", fault: crash, mend: heal, azure: true, isolates: true},
		{id: "transfer", title: "planned transfer", fault: transfer, mend: nothing, web: true, azure: true, orderly: true},
		{id: "sigterm", title: "daemon stopped (SIGTERM)", fault: stop, mend: restart, web: true, azure: true, orderly: true},
		{id: "sigkill", title: "daemon killed (SIGKILL)", fault: send(unix.SIGKILL), mend: revive, seldom: true, azure: true},
		{id: "sigstop", title: "daemon frozen, then thawed", fault: send(unix.SIGSTOP), mend: send(unix.SIGCONT), seldom: true, azure: true},
		{id: "cut", title: "peers cut off", fault: cut(lab.Both), mend: heal, seldom: true, azure: true, isolates: true},
		{id: "cut-in", title: "peers cut off, inwards only", fault: cut(lab.In), mend: heal, seldom: true},
		{id: "cut-out", title: "peers cut off, outwards only", fault: cut(lab.Out), mend: heal, seldom: true},
		{id: "loss", title: "33 % loss between hosts, 5 s", fault: loss(33), mend: loss(0), lasts: 5 * time.Second, seldom: true},
		{id: "check", title: "failing check", fault: sicken, mend: cure, after: sinceFailure, azure: true, orderly: true},
	}
}

// azureScenarios lists the events that are measured behind Azure's load balancer.
func azureScenarios() []scenario {
	return append(slices.DeleteFunc(scenarios(), func(s scenario) bool { return !s.azure }),
		scenario{id: "reboot", title: "pause and reboot of a standby", fault: pauseAndReboot, mend: nothing, azure: true, standby: true})
}

// bootTime is how long a host that reboots is off the network: longer than the load balancer needs to notice.
const bootTime = 2 * azureInterval

// pauseAndReboot does what an operator does to a standby for a new kernel, without any wait between the steps.
func pauseAndReboot(ctx context.Context, a *arena, holder *lab.Host) error {
	h := a.Others(holder)[0]
	if err := errors.Join(command(ctx, h, "pause"), a.Daemons[h].Stop(), h.Crash()); err != nil {
		return err
	}
	lab.Pause(ctx, bootTime)
	if err := errors.Join(h.Reboot(), h.Heal(), a.Daemons[h].Restart()); err != nil {
		return err
	}
	return lab.WaitFor(azurePatience, func() (bool, error) {
		return command(ctx, h, "resume") == nil && slices.Contains(a.balancer.Well(), h), nil
	})
}

// command runs a command of vipd on a host.
func command(ctx context.Context, h *lab.Host, name string) error {
	r, err := h.Vipd(ctx, name)
	if err == nil && r.Code != 0 {
		err = fmt.Errorf("vipd %s: exit code %d: %s", name, r.Code, r.Stderr)
	}
	return err
}

func nothing(context.Context, *arena, *lab.Host) error          { return nil }
func crash(_ context.Context, _ *arena, h *lab.Host) error      { return h.Crash() }
func heal(_ context.Context, _ *arena, h *lab.Host) error       { return h.Heal() }
func stop(_ context.Context, a *arena, h *lab.Host) error       { return a.Daemons[h].Stop() }
func restart(_ context.Context, a *arena, h *lab.Host) error    { return a.Daemons[h].Restart() }
func revive(_ context.Context, a *arena, h *lab.Host) error     { return a.c.revive(a.Daemons[h]) }
func sicken(_ context.Context, _ *arena, h *lab.Host) error     { return h.Sicken() }
func cure(_ context.Context, _ *arena, h *lab.Host) error       { return h.Cure() }
func transfer(ctx context.Context, a *arena, h *lab.Host) error { return a.c.transfer(ctx, a.Lab, h) }

func send(sig unix.Signal) act {
	return func(_ context.Context, a *arena, h *lab.Host) error { return a.Daemons[h].Signal(sig) }
}

func cut(d lab.Direction) act {
	return func(_ context.Context, _ *arena, h *lab.Host) error { return h.CutPeers(d) }
}

func loss(percent int) act {
	return func(_ context.Context, a *arena, _ *lab.Host) error { return a.Loss(percent) }
}

// sinceFailure returns the time from the first failure of the holder's check to the first answer of
// another host.
func sinceFailure(a *arena, holder *lab.Host, during lab.Timeline) (time.Duration, error) {
	failures, err := holder.Failures()
	if err != nil {
		return 0, err
	}
	first := a.firstOther(holder, during.Start)
	if len(failures) == 0 || first < 0 {
		return 0, errors.New("the check did not fail, or the address did not move")
	}
	return first - a.Prober.At(failures[0]), nil
}
