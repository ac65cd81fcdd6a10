package setup

import (
	"context"
	"net/netip"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/keepalived/cutover"
	"github.com/vipd/vipd/internal/wait"
)

// Cutover replaces keepalived on a host whose file is in place, or returns to it. cutover_state.go has the states that
// such a host can be in.
type Cutover struct {
	Host       Host
	Site       CutoverSite
	Keepalived KeepalivedHost
	Trial      cutover.Trial
	Origin     cutover.OriginFile
	Default    cutover.Origin // assumed if keepalived does not run, and no origin was saved
	DropIns    string         // systemd's directory for units that last until a reboot

	Name      string // of the node
	Detect    time.Duration
	VIPs      []netip.Addr
	Flags     string     // select this instance in a command of vipd; "" or with a leading space
	Instances []Instance // the others on this host
	// Balancer is the configuration with which keepalived goes on for LVS; usually "".
	Balancer string
}

// Instance is another vipd on the same host.
type Instance struct {
	Unit, Flags string
	VIPs        []netip.Addr
}

// CutoverSite is what a cutover needs of vipd and the network, besides the [Daemon].
type CutoverSite interface {
	// CheckFile returns why vipd could not replace keepalived with its file. It changes nothing.
	CheckFile(ctx context.Context) error
	// Holder asks the daemon who holds the VIPs.
	Holder(ctx context.Context) Holder
	// Bound counts the groups with VIPs, and those of them that another program has bound on this host.
	Bound() (bound, all int)
	// Addresses returns those of this host.
	Addresses() ([]netip.Addr, error)
	// Listeners names the sockets at which clients reach a service on a VIP.
	Listeners(cutover.Keepalived) ([]string, error)
	// Ask asks a backup whether it is ready.
	Ask(ctx context.Context, backup string) (cutover.Answer, error)
	// Survey finds out who has the VIPs on the network.
	Survey(ctx context.Context, conf cutover.Conf) (Survey, error)
	// TakeOver waits until the daemon has left its trial.
	TakeOver(ctx context.Context) error
	// PauseOthers returns once no other member holds a VIP or can take one. After an error they are as they were.
	PauseOthers(ctx context.Context) error
}

// KeepalivedHost acts on keepalived's processes, and on what they leave behind.
type KeepalivedHost interface {
	// Find is [cutover.Find] for the VIPs.
	Find(file string) (cutover.Keepalived, error)
	Kill(k cutover.Keepalived, confirm func() error) error
	Thaw(cutover.Keepalived) error
	// CleanUp removes what a killed keepalived has left, and returns a line for each change. It warns of the rest.
	CleanUp(cutover.Conf) []string
	// SpeaksVRRP is [cutover.SpeaksVRRP].
	SpeaksVRRP() bool
}

// Role is what a host is after its cutover.
type Role int

// The roles.
const (
	WaitingBackup Role = iota // it has yet to join
	Founder                   // the former master, which has formed the cluster
	Member                    // it had joined already, and the command has done what was left
)

// Outcome describes a cutover, also one that has failed.
type Outcome struct {
	Role    Role
	Changes []string
	// Disturbed says that the host is not as it was: keepalived was killed, and after an error was started again.
	Disturbed bool
}

// Do replaces keepalived. backups are the addresses of all of them on the master, and none on a backup. After an error
// keepalived runs as before, unless the result says otherwise.
func (c Cutover) Do(ctx context.Context, backups []string) (Outcome, error) {
	r, err := c.begin(ctx)
	if err != nil {
		return Outcome{}, orInterrupted(ctx, err)
	}
	r.backups = backups
	if r.state.isMember() {
		return r.complete(ctx)
	}
	// Registered first, so that vipd's gate has gone by then.
	r.undo = append(r.undo, r.restoreKeepalived)
	outcome := Outcome{Role: WaitingBackup}
	steps := []func(context.Context) error{r.check, r.beginTrial, r.Daemon.Settle}
	if r.isMaster {
		outcome.Role = Founder
		steps = append(steps, r.Daemon.Enter)
	}
	err = runSteps(ctx, append(steps, r.awaitScripts, r.checkBackups, r.checkRole))
	if err != nil {
		return Outcome{}, r.rollBack(context.WithoutCancel(ctx), orInterrupted(ctx, err))
	}
	// From here on, an interrupt would cost more than the rest does.
	ctx = context.WithoutCancel(ctx)
	err = r.replace(ctx)
	outcome.Disturbed = r.isKilled
	if err != nil {
		return outcome, r.rollBack(ctx, err)
	}
	outcome.Changes = r.changes
	return outcome, nil
}

func orInterrupted(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return diag.SetupInterrupted().Err()
	}
	return err
}

// replace ends a backup's trial last, because the master then relies on keepalived being gone for good there.
func (r *cutoverRun) replace(ctx context.Context) error {
	steps := []func(context.Context) error{
		r.noteListeners, r.endKeepalived, r.cleanUp, r.verifyListeners, r.enableVipd,
		r.endTrial,
	}
	if r.isMaster {
		steps = []func(context.Context) error{
			r.noteListeners, r.endKeepalived, r.endTrial, r.cleanUp, r.verifyListeners,
			r.enableVipd,
		}
	}
	return runSteps(ctx, steps)
}

// complete does on a member what an earlier cutover has left undone, or says what to run instead.
func (r *cutoverRun) complete(ctx context.Context) (Outcome, error) {
	member := "this host is a member of cluster " + r.cluster + " already"
	isComplete := !r.keepalived.VRRP && r.vipd.enabled() && (r.Balancer != "" || !r.keepalivedUnit.enabled())
	switch {
	case r.state == stoppedMember && !r.keepalived.VRRP && r.vipd.enabled():
		return Outcome{}, hint.New(member+", and vipd does not run", "run `systemctl start "+r.Unit+"`")
	case r.state == stoppedMember:
		return Outcome{}, hint.New("an earlier cutover has left cluster "+r.cluster+" on this host", r.startAfresh())
	case r.state == idleMember:
		return Outcome{}, hint.New(member+", which has no holder",
			"if the holder was rolled back, run "+r.command("cutover --rollback")+" here too; otherwise its status says why")
	case isComplete:
		return Outcome{}, hint.New(member, r.command("token create")+" prints the join command for another host")
	}
	if err := runSteps(ctx, []func(context.Context) error{r.checkKeepalived, r.awaitScripts}); err != nil {
		return Outcome{}, orInterrupted(ctx, err)
	}
	err := r.replace(context.WithoutCancel(ctx)) // nothing is undone, since keepalived must not return beside a cluster
	return Outcome{Role: Member, Changes: r.changes, Disturbed: r.isKilled}, err
}

func (r *cutoverRun) startAfresh() string {
	return "run " + r.command("cutover --rollback") + ", and repeat this command"
}

// command returns a command of vipd for a hint.
func (c Cutover) command(words string) string { return "`vipd " + words + c.Flags + "`" }

// beginTrial starts vipd, and leaves the boot to keepalived.
func (r *cutoverRun) beginTrial(ctx context.Context) error {
	if r.vipd.running() {
		return nil
	}
	if r.state != inTrial {
		r.undo = append(r.undo, func(context.Context) error { return r.Trial.End() })
	}
	if err := r.Trial.Begin(); err != nil {
		return err
	}
	if err := r.prepareCleanUp(ctx); err != nil {
		return err
	}
	r.undo = append(r.undo, r.stopAlone)
	if r.Run.systemctl(ctx, "start", r.vipd.name()) != nil {
		return diag.SetupStartFailed(r.vipd.name()).Err()
	}
	return nil
}

func (r *cutoverRun) endTrial(ctx context.Context) error {
	if err := r.Trial.End(); err != nil {
		return err
	}
	return r.Site.TakeOver(ctx)
}

func (r *cutoverRun) enableVipd(ctx context.Context) error {
	if r.keepalivedUnit.enabled() && r.Balancer == "" {
		if err := r.disable(ctx, r.keepalivedUnit); err != nil {
			return err
		}
		r.changes = append(r.changes, "disabled "+r.keepalivedUnit.name())
	}
	r.changes = append(r.changes, "enabled and started "+r.vipd.name())
	if r.vipd.enabled() {
		return nil
	}
	return r.change(ctx, "enable", "disable", r.vipd)
}

// Await returns the last error of check, unless that passes within the time that a slow failover takes.
func (c Cutover) Await(ctx context.Context, what string, check func(context.Context) error) error {
	_, end := control.BeginProgress(ctx, what)
	defer end()
	limit := time.Now().Add(10*time.Second + 3*c.Detect)
	for {
		err := check(ctx)
		if err == nil || time.Now().After(limit) || !wait.Sleep(ctx, 100*time.Millisecond) {
			return err
		}
	}
}
