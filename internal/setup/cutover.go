package setup

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/cutover"
	"github.com/vipd/vipd/internal/diag"
)

const keepalivedUnit = "keepalived.service"

// Cutover replaces keepalived on a host whose file is in place and has been checked.
type Cutover struct {
	Host
	// IsMaster says that keepalived has the VIPs here. Such a host enters a new cluster during its Trial.
	IsMaster bool
	Trial    cutover.Trial
	// TakeOver waits until the daemon has the VIPs after that.
	TakeOver func(context.Context) error
	// Balancer is the configuration with which keepalived goes on for LVS, in place of KeepalivedFile; usually "".
	Balancer, KeepalivedFile string
}

// cutoverRun is one run of [Cutover.Do] or [Cutover.RollBack].
type cutoverRun struct {
	*setup
	c          Cutover
	keepalived unit
}

func (c Cutover) begin(ctx context.Context) (_ *cutoverRun, err error) {
	r := &cutoverRun{setup: &setup{Host: c.Host}, c: c}
	if r.vipd, err = c.Run.unit(ctx, c.Unit); err != nil {
		return nil, err
	}
	if r.keepalived, err = c.Run.unit(ctx, keepalivedUnit); err != nil {
		return nil, err
	}
	for _, u := range []unit{r.vipd, r.keepalived} {
		if state := u["LoadState"]; state != "loaded" {
			return nil, diag.SetupUnitUnusable(u.name(), state).Err()
		}
	}
	return r, nil
}

// Do returns a line for each change. After an error keepalived runs as before, unless the error says otherwise.
func (c Cutover) Do(ctx context.Context) (changes []string, _ error) {
	r, err := c.begin(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.checkUnused(ctx); err != nil {
		return nil, err
	}
	// Registered first, so that vipd's gate has gone by then.
	r.undo = append(r.undo, r.restoreKeepalived)
	steps := []func(context.Context) error{r.beginTrial, r.Daemon.Settle, r.stopKeepalived, r.endTrial, r.enableVipd}
	if c.IsMaster {
		steps = []func(context.Context) error{r.beginTrial, r.Daemon.Settle, r.Daemon.Enter, r.stopKeepalived, r.endTrial, r.enableVipd}
	}
	if err := runSteps(ctx, steps); err != nil {
		return nil, r.rollBack(context.WithoutCancel(ctx), err)
	}
	return r.changes, nil
}

// checkUnused refuses a member, except that of an interrupted trial.
func (r *cutoverRun) checkUnused(ctx context.Context) error {
	cluster, err := r.Daemon.Cluster(ctx)
	if err != nil || r.c.Trial.IsOn() {
		return err
	}
	if cluster != "" {
		return hint.New("this host is a member of cluster "+cluster+" already", "`vipd cutover --rollback` returns it to keepalived")
	}
	if r.c.IsMaster && r.vipd.running() {
		return hint.New("vipd runs here, and blocks keepalived's VIPs", "run `vipd cutover --rollback`, and repeat this command")
	}
	return nil
}

// beginTrial starts vipd, and leaves the boot to keepalived.
func (r *cutoverRun) beginTrial(ctx context.Context) error {
	if r.vipd.running() {
		return nil
	}
	r.undo = append(r.undo, func(context.Context) error { return r.c.Trial.End() })
	if err := r.c.Trial.Begin(); err != nil {
		return err
	}
	if err := r.prepareCleanUp(ctx); err != nil {
		return err
	}
	if r.Run.systemctl(ctx, "start", r.vipd.name()) != nil {
		return diag.SetupStartFailed(r.vipd.name()).Err()
	}
	return nil
}

// stopKeepalived kills it, since a stop would remove the VIPs and run its notify scripts. Its processes are frozen first:
// one that saw its parent die would do the same.
func (r *cutoverRun) stopKeepalived(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	if r.keepalived.running() {
		_ = r.Run.systemctl(ctx, "kill --signal=STOP", keepalivedUnit) // the stop below is what counts
		_ = r.Run.systemctl(ctx, "kill --signal=KILL", keepalivedUnit)
		if err := r.Run.systemctl(ctx, "stop", keepalivedUnit); err != nil {
			return err
		}
		_ = r.Run.systemctl(ctx, "reset-failed", keepalivedUnit) // fails for a unit that systemd has unloaded
	}
	if r.c.Balancer != "" {
		return r.keepBalancer(ctx)
	}
	r.changes = append(r.changes, "stopped and disabled "+keepalivedUnit+", without running its scripts")
	return nil
}

func (c Cutover) savedFile() string { return c.KeepalivedFile + ".vrrp" }

// keepBalancer starts keepalived again without VRRP.
func (r *cutoverRun) keepBalancer(ctx context.Context) error {
	if _, err := os.Lstat(r.c.savedFile()); err != nil {
		if err := os.Rename(r.c.KeepalivedFile, r.c.savedFile()); err != nil {
			return err
		}
	}
	next := file{path: r.c.KeepalivedFile, mode: 0o600}
	if err := next.write(r.c.Balancer); err != nil {
		return err
	}
	r.changes = append(r.changes, "restarted "+keepalivedUnit+" without VRRP; its old file is "+r.c.savedFile())
	if err := r.Run.systemctl(ctx, "start", keepalivedUnit); err != nil {
		return err
	}
	return r.Daemon.Settle(ctx) // its check may have failed meanwhile
}

func (r *cutoverRun) endTrial(ctx context.Context) error {
	if err := r.c.Trial.End(); err != nil {
		return err
	}
	return r.c.TakeOver(context.WithoutCancel(ctx))
}

func (r *cutoverRun) enableVipd(ctx context.Context) error {
	if r.keepalived.enabled() && r.c.Balancer == "" {
		if err := r.disable(ctx, r.keepalived); err != nil {
			return err
		}
	}
	r.changes = append(r.changes, "enabled and started "+r.vipd.name())
	return r.change(ctx, "enable", "disable", r.vipd)
}

func (r *cutoverRun) restoreKeepalived(ctx context.Context) error {
	if !r.keepalived.running() {
		return nil
	}
	return r.startKeepalived(ctx)
}

// startKeepalived starts it with VRRP, unless it runs so.
func (r *cutoverRun) startKeepalived(ctx context.Context) error {
	err := os.Rename(r.c.savedFile(), r.c.KeepalivedFile)
	if errors.Is(err, os.ErrNotExist) {
		return r.Run.systemctl(ctx, "start", keepalivedUnit)
	}
	return errors.Join(err, r.Run.systemctl(ctx, "restart", keepalivedUnit))
}

// RollBack returns a host to keepalived. It can be repeated.
func (c Cutover) RollBack(ctx context.Context) (changes []string, _ error) {
	r, err := c.begin(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.Daemon.Leave(ctx); err != nil {
		return nil, err
	}
	ctx = context.WithoutCancel(ctx)
	if err := c.Run.systemctl(ctx, "stop", append(r.vipd.helpers(), c.Unit)...); err != nil {
		return nil, err
	}
	err = errors.Join(
		c.Trial.End(),
		c.Daemon.Release(),
		r.startKeepalived(ctx),
		c.Run.systemctl(ctx, "disable", c.Unit),
		c.Run.systemctl(ctx, "enable", keepalivedUnit),
		c.removeData(), // or the old cluster would revive in the next cutover
	)
	if err != nil {
		return nil, hint.Add(err, "vipd is stopped; fix that, and repeat the command")
	}
	return []string{"stopped and disabled " + c.Unit + ", and removed its data in " + c.DataDir, "enabled and started " + keepalivedUnit}, nil
}

// removeData spares the directories of other instances, which lie in that of the first.
func (c Cutover) removeData() error {
	entries, err := os.ReadDir(c.DataDir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		_, missing := os.Lstat(filepath.Join(filepath.Dir(c.File), entry.Name()+".yaml"))
		if missing != nil {
			err = errors.Join(err, os.RemoveAll(filepath.Join(c.DataDir, entry.Name())))
		}
	}
	_ = os.Remove(c.DataDir) // unless it has those, or is a mount point
	return err
}
