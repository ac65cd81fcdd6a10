package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/daemon"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/cutover"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/report/progress"
	"github.com/vipd/vipd/internal/route"
	"github.com/vipd/vipd/internal/setup"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// cutoverDaemon implements [setup.Daemon] for a cutover.
type cutoverDaemon struct {
	setupDaemon
	cfg      *config.Config
	command  *cobra.Command
	isMaster bool // or in a rollback, the holder
	formed   control.Formed
}

func (d *cutoverDaemon) plan() setup.Cutover {
	return setup.Cutover{
		Host:           setup.Host{File: d.cfg.File, Unit: config.Unit(d.cfg.Name) + ".service", DataDir: d.cfg.DataDir, Run: executeWithProgress, Daemon: d},
		IsMaster:       d.isMaster,
		Trial:          cutover.TrialOf(d.cfg.Socket),
		TakeOver:       d.takeOver,
		KeepalivedFile: "/etc/keepalived/keepalived.conf",
	}
}

// await returns the last error of check, unless that passes in time.
func (d *cutoverDaemon) await(ctx context.Context, what string, check func(context.Context) error) error {
	_, end := progress.Begin(ctx, what)
	defer end()
	limit := time.Now().Add(10*time.Second + 3*d.cfg.Detect)
	for {
		err := check(ctx)
		if err == nil || time.Now().After(limit) || !wait.Sleep(ctx, 100*time.Millisecond) {
			return err
		}
	}
}

// Settle waits for the checks. A backup may be in FAULT under keepalived too, as a database's replica often is.
func (d *cutoverDaemon) Settle(ctx context.Context) error {
	switch {
	case d.formed.Cluster != "":
		return d.awaitHolder(ctx)
	case d.isMaster:
		return d.setupDaemon.Settle(ctx)
	}
	if bound, _ := countBound(d.cfg); bound > 0 {
		return hint.New("this host has become the master meanwhile", "repeat the command")
	}
	s, err := d.client.Status(ctx)
	if failure := failedCheck(s); failure != nil {
		d.command.PrintErrf("warning: %s\n", failure)
	}
	return err
}

func (d *cutoverDaemon) Enter(ctx context.Context) (err error) {
	if d.formed, err = d.client.Init(ctx, control.Founding{}); err != nil {
		return err
	}
	return d.awaitHolder(ctx)
}

func (d *cutoverDaemon) awaitHolder(ctx context.Context) error {
	return d.await(ctx, "vipd to be ready for the VIP", d.checkHolds)
}

// checkHolds returns why this host is not the healthy holder of all groups.
func (d *cutoverDaemon) checkHolds(ctx context.Context) error {
	s, err := d.client.Status(ctx)
	if err != nil {
		return err
	}
	if len(s.Groups) < len(d.cfg.Groups) {
		return errors.New("not all groups have started")
	}
	for _, part := range s.Parts() {
		if err := failedCheck(part); err != nil {
			return err
		}
		if part.Node.State != control.StateMaster || !part.VIP.Answering {
			return hint.New("vipd has not become the holder: "+control.Plain(part.Node.Reason), "see `journalctl -u "+config.Unit(d.cfg.Name)+"`")
		}
	}
	return nil
}

// failedCheck returns the first check that does not pass. One that only costs priority could hand the VIP to a backup too,
// but may fail under keepalived as well.
func failedCheck(s control.Status) error {
	for _, check := range s.Checks {
		passes := check.Healthy && check.State != control.CheckStarting
		if check.Weight == 0 && check.State != control.CheckStandby && !passes {
			return hint.New("the check "+check.Name+" fails under vipd: "+control.Plain(check.Reason), "see \"Scripts\" in keepalived.md")
		}
	}
	return nil
}

// takeOver waits until the daemon has left its trial.
func (d *cutoverDaemon) takeOver(ctx context.Context) error {
	err := d.await(ctx, "vipd to take over", func(ctx context.Context) error {
		s, err := d.client.Status(ctx)
		if err != nil {
			return err
		}
		for _, part := range s.Parts() {
			isTrial := slices.ContainsFunc(part.Diagnostics, func(x control.Diagnostic) bool { return x.Code == diag.CodeCutoverUnfinished })
			if isTrial || !part.Gate.Armed {
				return hint.New("vipd has not armed its gate", "see `journalctl -u "+config.Unit(d.cfg.Name)+"`")
			}
		}
		if d.isMaster {
			return d.checkHolds(ctx)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := route.RemoveVMACs(); err != nil {
		d.command.PrintErrf("warning: keepalived's interface is left: %v\n", err)
	}
	return nil
}

// Release removes only what a gate covers, since keepalived may have the VIPs.
func (d *cutoverDaemon) Release() (err error) {
	for _, group := range d.cfg.All() {
		_, failure := daemon.Release(vip.Config{Instance: group.Socket})
		err = errors.Join(err, failure)
	}
	return err
}

// Leave prepares a rollback. The holder pauses the other hosts, so that none takes over from it.
func (d *cutoverDaemon) Leave(ctx context.Context) error {
	s, err := d.client.Status(ctx)
	if err != nil {
		return nil //nolint:nilerr // vipd does not run
	}
	d.isMaster = slices.ContainsFunc(s.Parts(), func(part control.Status) bool { return part.Node.State == control.StateMaster })
	for _, part := range s.Parts() {
		if !d.isMaster && part.Holder != nil {
			return hint.New(part.Holder.Name+" holds the VIP, and keepalived would take it here too", "run this command there first")
		}
	}
	for _, group := range d.cfg.All() {
		if d.isMaster {
			d.pauseOthers(ctx, control.NewClient(group.Socket, config.Unit(d.cfg.Name)), s.Cluster.Members)
		}
	}
	return nil
}

func (d *cutoverDaemon) pauseOthers(ctx context.Context, group *control.Client, members []control.Member) {
	for _, m := range members {
		if m.Self || m.Witness {
			continue
		}
		if err := group.Pause(ctx, control.Target{Node: m.Name}); err != nil {
			d.command.PrintErrf("warning: vipd on %s may take the VIP until you roll it back too: %v\n", m.Name, err)
		}
	}
}

func (d *cutoverDaemon) checkKeepalivedHolds(context.Context) error {
	if bound, all := countBound(d.cfg); bound < all {
		return hint.New("keepalived runs, but has not taken the VIP", "see `journalctl -u keepalived`, before you roll the other hosts back")
	}
	return nil
}
