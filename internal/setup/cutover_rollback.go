package setup

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// Survey says who else has the VIPs on the network.
type Survey struct {
	Sighting Sighting
	Owner    string // who answers, if the sighting is Taken
}

// Sighting is the result of a [Survey].
type Sighting int

// The sightings.
const (
	Unknown    Sighting = iota // there are no adverts, and no probe can tell more, as behind a load balancer
	Advertised                 // keepalived is the master on another host
	Taken                      // another host answers, and sends no adverts
	Vacant                     // nobody has answered for longer than a failover takes
)

// Return describes a rollback.
type Return struct {
	Changes []string
	Held    bool // this host was the holder, so keepalived is about to take the VIPs here
	// Next is the command for another instance on this host. keepalived starts only after the last, since it would
	// take the VIPs of all.
	Next string
}

// RollBack returns a host to keepalived, unless that could make a second master. It can be repeated.
func (c Cutover) RollBack(ctx context.Context) (Return, error) {
	r, err := c.examine(ctx)
	if err != nil {
		return Return{}, orInterrupted(ctx, err)
	}
	if r.cluster, err = r.Daemon.Cluster(ctx); err != nil {
		r.cluster = "unknown" // damaged data is a reason for a rollback
	}
	r.state = r.classify()
	next, err := r.nextInstance(ctx)
	if err == nil {
		err = r.checkReturn(ctx)
	}
	if err != nil {
		return Return{}, orInterrupted(ctx, err)
	}
	result := Return{Held: r.holder.Self && !r.keepalived.VRRP, Next: next}
	// From here on, an interrupt would leave the VIPs to nobody.
	if err := r.giveBack(context.WithoutCancel(ctx), next == "" && len(r.VIPs) > 0); err != nil {
		return Return{}, hint.Add(err, "fix that, and repeat the command")
	}
	result.Changes = r.changes
	return result, nil
}

// checkReturn returns nil once no other vipd has the VIPs. A keepalived that starts and hears no adverts becomes the
// master, and runs its scripts, whoever answers for the VIPs.
func (r *cutoverRun) checkReturn(ctx context.Context) error {
	state := r.keepalivedUnit["LoadState"]
	isUndisturbed := r.keepalived.VRRP && (r.state == withKeepalived || r.state == inTrial)
	switch {
	case r.state == standby:
		return hint.New(r.holder.Other+" holds the VIP, and keepalived would take it here too",
			"run "+r.command("cutover --rollback")+" there first")
	case isUndisturbed, len(r.VIPs) == 0: // the latter is a witness
		return nil
	case r.origin.Command == nil && state != "loaded":
		return diag.SetupUnitUnusable(r.origin.Unit, state).Err()
	case r.conf == "":
		return r.missingFile()
	case r.holder.Self:
		return r.Site.PauseOthers(ctx)
	}
	survey, err := r.Site.Survey(ctx, r.conf)
	switch {
	case err != nil, survey.Sighting == Advertised:
		return err
	case survey.Sighting == Taken:
		return hint.New("another host has the VIP ("+survey.Owner+") and sends no VRRP adverts, "+
			"so keepalived would take it here too",
			"run "+r.command("cutover --rollback")+" there first; if keepalived runs there, let VRRP pass the firewalls")
	}
	return r.checkVacant(ctx, survey.Sighting == Vacant)
}

// checkVacant decides if no master was seen. isCertain says that one would have been.
func (r *cutoverRun) checkVacant(ctx context.Context, isCertain bool) error {
	if r.state == idleMember {
		err := r.Site.PauseOthers(ctx)
		if err == nil || ctx.Err() != nil || r.Site.Holder(ctx).Self {
			return err
		}
	}
	if !isCertain && !r.keepalived.VRRP {
		return hint.New("no VRRP adverts arrive, and this host cannot tell whether vipd holds the VIP elsewhere",
			"run "+r.command("cutover --rollback")+" on the holder first; if none is left, see \"Rollback\" in /usr/share/doc/vipd/docs/keepalived.md")
	}
	if !r.keepalived.VRRP {
		r.warnOnce("no host has the VIP, so keepalived will take it here",
			"roll the other hosts back before vipd runs there again")
	}
	return nil
}

// nextInstance returns the command for another instance that has replaced the same keepalived, or "".
func (r *cutoverRun) nextInstance(ctx context.Context) (string, error) {
	for _, other := range r.Instances {
		if r.keepalived.VRRP || !shareAddress(r.conf.VIPs(), other.VIPs) {
			continue
		}
		u, err := r.Run.unit(ctx, other.Unit)
		if err != nil || u.running() || u.enabled() {
			return "vipd cutover --rollback" + other.Flags, err
		}
	}
	return "", nil
}

// giveBack ends vipd for good before keepalived can start, so that a reboot at no point runs both. The VIPs are down
// in between, so systemd's slow reload comes last.
func (r *cutoverRun) giveBack(ctx context.Context, startsKeepalived bool) error {
	if err := r.stopDaemon(ctx); err != nil {
		return err
	}
	if err := r.Run.systemctl(ctx, "disable --no-reload", r.Unit); err != nil {
		return err
	}
	r.changes = append(r.changes, "stopped and disabled "+r.Unit+", and removed its data in "+r.DataDir)
	if startsKeepalived {
		if err := r.returnKeepalived(ctx); err != nil {
			return err
		}
	}
	// The old cluster would revive in the next cutover.
	return errors.Join(r.Run.systemctl(ctx, "daemon-reload"), r.removeData(), os.RemoveAll(string(r.Origin)))
}

// returnKeepalived makes it run now and at boot.
func (r *cutoverRun) returnKeepalived(ctx context.Context) error {
	if err := r.startKeepalived(ctx); err != nil {
		return err
	}
	if !r.keepalived.VRRP {
		r.changes = append(r.changes, "started keepalived")
	}
	if r.origin.Unit == "" {
		return nil
	}
	r.changes = append(r.changes, "enabled "+r.origin.Unit)
	return r.Run.systemctl(ctx, "enable --no-reload", r.origin.Unit)
}

// stopAlone stops vipd before its helpers. In one command with them, the script runner could go first, and the STOP hook
// would run in vipd's sandbox.
func (r *cutoverRun) stopAlone(ctx context.Context) error {
	return r.Run.systemctl(ctx, "stop", r.Unit)
}

// stopDaemon stops vipd and its helpers, and removes its gate.
func (r *cutoverRun) stopDaemon(ctx context.Context) error {
	if err := r.stopAlone(ctx); err != nil {
		return err
	}
	if err := r.Run.systemctl(ctx, "stop", append(r.vipd.helpers(), r.Unit)...); err != nil {
		return err
	}
	return errors.Join(r.Trial.End(), r.Daemon.Release())
}

// removeData spares the directories of other instances, which lie in that of the first.
func (r *cutoverRun) removeData() error {
	entries, err := os.ReadDir(r.DataDir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		_, missing := os.Lstat(filepath.Join(filepath.Dir(r.File), entry.Name()+".yaml"))
		if missing != nil {
			err = errors.Join(err, os.RemoveAll(filepath.Join(r.DataDir, entry.Name())))
		}
	}
	_ = os.Remove(r.DataDir) // unless it has those, or is a mount point
	return err
}
