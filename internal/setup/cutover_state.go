package setup

import (
	"cmp"
	"context"
	"slices"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/keepalived/cutover"
)

// cutoverState is where a host is in a migration. Each command derives it again, so it is also right after a
// reboot, after an interrupted command, and after a cutover without a saved origin. "States" in docs/keepalived.md says
// what an operator can rely on.
type cutoverState int

const (
	// withKeepalived: vipd neither runs nor starts at boot, and has no cluster. keepalived may be stopped.
	withKeepalived cutoverState = iota
	// inTrial: a cutover was killed while vipd left the VIPs to keepalived, which may be running, frozen or dead.
	inTrial
	// waiting: vipd has no cluster, but runs or starts at boot, as on a backup until it joins.
	waiting
	// holder: a member that holds at least one group.
	holder
	// standby: a member that knows another holder.
	standby
	// idleMember: a member that knows no holder, as after the holder's rollback.
	idleMember
	// stoppedMember: vipd has a cluster, and does not answer. A reboot during the master's trial leaves this too.
	stoppedMember
)

func (s cutoverState) isMember() bool { return s >= holder }

// Holder is what the daemon says about the holders of its groups.
type Holder struct {
	Answers bool   // the daemon does
	Self    bool   // this host holds a group
	Other   string // another member that holds one
}

// cutoverRun is one run of [Cutover.Do] or [Cutover.RollBack].
type cutoverRun struct {
	Cutover
	*setup

	state      cutoverState
	cluster    string
	holder     Holder
	isMaster   bool               // another program has bound a VIP
	keepalived cutover.Keepalived // as it ran at the start
	origin     cutover.Origin
	conf       cutover.Conf
	// keepalivedUnit is that of the origin. It is empty if the host has no such unit.
	keepalivedUnit unit

	backups        []string
	listeners      []string
	hasListeners   bool // they were noted
	hasSavedOrigin bool
	isKilled       bool
	warned         []string
}

// begin finds the state of the host. It changes nothing.
func (c Cutover) begin(ctx context.Context) (r *cutoverRun, err error) {
	if r, err = c.examine(ctx); err != nil {
		return nil, err
	}
	if r.cluster, err = c.Host.Daemon.Cluster(ctx); err != nil {
		return nil, err
	}
	r.state = r.classify()
	return r, nil
}

// examine finds all facts but the cluster.
func (c Cutover) examine(ctx context.Context) (_ *cutoverRun, err error) {
	r := &cutoverRun{Cutover: c, setup: &setup{Host: c.Host}}
	if r.vipd, err = r.Run.unit(ctx, r.Unit); err != nil {
		return nil, err
	}
	if state := r.vipd["LoadState"]; state != "loaded" {
		return nil, diag.SetupUnitUnusable(r.vipd.name(), state).Err()
	}
	if r.origin, err = c.savedOrigin(); err != nil {
		return nil, err
	}
	if r.keepalived, err = c.Keepalived.Find(r.origin.File); err != nil {
		return nil, err
	}
	if r.keepalived.VRRP {
		r.origin = originOf(r.keepalived, c.Default)
	}
	if r.origin.Unit != "" {
		if r.keepalivedUnit, err = r.Run.unit(ctx, r.origin.Unit); err != nil {
			return nil, err
		}
	}
	if r.keepalived.VRRP {
		r.origin.Unmanaged = r.origin.Command != nil || !r.keepalivedUnit.enabled()
		// A unit that runs beside a command has another keepalived.
		if r.origin.Command != nil && (!r.keepalivedUnit.enabled() || r.keepalivedUnit.running()) {
			r.origin.Unit = ""
			r.keepalivedUnit = nil
		}
	}
	r.conf = r.origin.Conf()
	r.holder = c.Site.Holder(ctx)
	bound, _ := c.Site.Bound()
	r.isMaster = bound > 0
	return r, nil
}

func (r *cutoverRun) classify() cutoverState {
	switch {
	case r.Trial.IsOn():
		return inTrial
	case r.cluster == "" && !r.vipd.running() && !r.vipd.enabled():
		return withKeepalived
	case r.cluster == "":
		return waiting
	case !r.holder.Answers:
		return stoppedMember
	case r.holder.Self:
		return holder
	case r.holder.Other != "":
		return standby
	}
	return idleMember
}

// savedOrigin falls back on that of another instance, whose cutover has ended the same keepalived.
func (c Cutover) savedOrigin() (cutover.Origin, error) {
	own, err := c.Origin.Read()
	if err != nil || own.File != "" {
		return own, err
	}
	for _, file := range c.Origin.Others() {
		if other, _ := file.Read(); other.File != "" && other.Conf().Names(c.VIPs) { // that instance reports an error
			return other, nil
		}
	}
	return c.Default, nil
}

// originOf names the packaged unit beside a command, since both may start keepalived at boot.
func originOf(k cutover.Keepalived, packaged cutover.Origin) cutover.Origin {
	if cutover.IsOwnUnit(k.Service) {
		return cutover.Origin{File: k.File, Unit: k.Service}
	}
	o := cutover.Origin{File: k.File, Command: slices.Clone(k.Command), Dir: cmp.Or(k.Dir, "/")}
	if k.File == packaged.File {
		o.Unit = packaged.Unit
	}
	return o
}
