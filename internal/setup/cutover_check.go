package setup

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/keepalived/cutover"
)

// check returns why the cutover of a host that is no member would fail. It changes nothing.
func (r *cutoverRun) check(ctx context.Context) error {
	return runSteps(ctx, []func(context.Context) error{
		r.Site.CheckFile, r.checkState, r.checkArguments, r.checkKeepalived, r.checkBackups, r.noteListeners,
	})
}

func (r *cutoverRun) checkState(context.Context) error {
	switch {
	case r.state == inTrial && r.cluster != "" && !r.isMaster:
		return hint.New("this host has lost the VIP since its cutover was interrupted", r.startAfresh())
	case r.state == waiting && r.isMaster && r.vipd.running():
		return hint.New("vipd runs here, and blocks keepalived's VIPs", r.startAfresh())
	}
	return nil
}

func (r *cutoverRun) checkArguments(context.Context) error {
	own, err := r.Site.Addresses()
	if err != nil {
		return err
	}
	bound, all := r.Site.Bound()
	// A backup may be the master of an instance that vipd's file lacks.
	hasOtherVIP := r.keepalived.VRRP && shareAddress(r.conf.VIPs(), own)
	peers := r.conf.Peers(own)
	named := slices.Compact(slices.Sorted(slices.Values(r.backups)))
	switch {
	case (r.isMaster && bound < all) || (!r.isMaster && hasOtherVIP):
		return hint.New("keepalived has only some of the VIPs on this host",
			"move all to one host: give it the highest priority in each vrrp_instance, without nopreempt, "+
				"and run `systemctl reload keepalived` there")
	case r.isMaster && len(named) == 0:
		return usageError{hint.New("this host is the master",
			"run "+r.command("cutover")+" on each backup first, and then here with their IPs")}
	case !r.isMaster && len(named) > 0:
		return usageError{hint.New("keepalived does not have the VIP on this host",
			"on a backup, omit the IPs: run "+r.command("cutover"))}
	case r.isMaster && len(named) < len(peers):
		return usageError{hint.New(
			fmt.Sprintf("%s has the peers %v, and one that still runs keepalived would become a second master", r.origin.File,
				peers),
			"run "+r.command("cutover")+" on each, and name them all here; delete one that is gone for good from that file")}
	}
	return nil
}

func shareAddress(a, b []netip.Addr) bool {
	return slices.ContainsFunc(a, func(ip netip.Addr) bool { return slices.Contains(b, ip) })
}

// checkRole is the last check, which [KeepalivedHost.Kill] repeats while keepalived is frozen.
func (r *cutoverRun) checkRole(context.Context) error {
	bound, all := r.Site.Bound()
	switch {
	case r.state.isMember():
		return nil
	case r.isMaster && bound < all:
		return hint.New("this host has lost the VIP meanwhile",
			"`journalctl -u keepalived` says why; then repeat the command")
	case !r.isMaster && bound > 0:
		return hint.New("this host has become the master meanwhile", "repeat the command")
	}
	return nil
}

// checkBackups refuses unless each backup can join, and its keepalived cannot become a second master.
func (r *cutoverRun) checkBackups(ctx context.Context) error {
	for _, backup := range r.backups {
		a, err := r.Site.Ask(ctx, backup)
		if err != nil {
			return hint.New("vipd does not answer on the backup: "+err.Error(),
				"run "+r.command("cutover")+" there first, and open that port on both hosts")
		}
		if err := r.checkAnswer(backup, a); err != nil {
			return err
		}
	}
	return nil
}

func (r *cutoverRun) checkAnswer(backup string, a cutover.Answer) error {
	switch {
	case a.Member:
		return hint.New(backup+" is a member of a cluster",
			"if that is left from an earlier cutover, run "+r.command("cutover --rollback")+" there, and cut it over again")
	case a.Witness:
		return usageError{hint.New(backup+" is a witness", "name only the hosts that ran keepalived")}
	case a.Unfinished:
		return hint.New("keepalived has not been replaced on "+backup+", and would become a second master",
			"run "+r.command("cutover")+" there first")
	case a.CallBackFailure != "":
		return hint.New(backup+" cannot reach this host's peer port: "+a.CallBackFailure,
			"open that TCP port on this host and on the way, and repeat the command")
	case a.Name == r.Name:
		return hint.New(backup+" has this host's name, "+r.Name+", and could not join",
			"set another node.name there, and run `systemctl restart "+r.Unit+"` there")
	case a.Detect != r.Detect:
		return hint.New(fmt.Sprintf("detect is %v on %s and %v here, so that host could not join", a.Detect, backup,
			r.Detect),
			"write the same in both files, and run `systemctl restart "+r.Unit+"` there")
	}
	return nil
}

func (r *cutoverRun) warnOnce(text, advice string) {
	if !slices.Contains(r.warned, text) {
		r.warned = append(r.warned, text)
		r.Warn(diag.Diagnostic{Text: text, Hint: advice})
	}
}

// checkKeepalived refuses a keepalived that could not be ended alone and for good, or not be started again.
func (r *cutoverRun) checkKeepalived(ctx context.Context) error {
	state := r.keepalivedUnit["LoadState"]
	switch {
	case r.origin.Command == nil && state != "loaded" && r.state == withKeepalived:
		return diag.SetupUnitUnusable(r.origin.Unit, state).Err()
	case r.origin.Command != nil && r.conf == "":
		return r.missingFile()
	case r.isVRRPUnexplained():
		return hint.New("a program here speaks VRRP, but no keepalived with a file that names the VIPs was found",
			"`ss -wap` names it; if it has the VIPs, migrate as without systemd, see \"Cut over\" in /usr/share/doc/vipd/docs/keepalived.md")
	}
	return runSteps(ctx, []func(context.Context) error{r.checkDependents, r.checkIptables})
}

// isVRRPUnexplained reports whether keepalived may run although it was not found, as under another name.
func (r *cutoverRun) isVRRPUnexplained() bool {
	isFirstRun := r.state == withKeepalived || r.state == waiting
	return isFirstRun && !r.keepalived.VRRP && !r.origin.OtherVRRP && r.Keepalived.SpeaksVRRP()
}

func (r *cutoverRun) missingFile() error {
	return hint.New("cannot read keepalived's configuration, "+r.origin.File, "put it there, and repeat the command")
}

// checkDependents looks for services that systemd would stop with keepalived, or that would start it again.
func (r *cutoverRun) checkDependents(ctx context.Context) error {
	if r.origin.Unit == "" {
		return nil
	}
	properties := []string{"BoundBy", "PropagatesStopTo", "RequiredBy", "WantedBy", "UpheldBy"}
	if r.Balancer != "" { // it may start, without VRRP
		properties = properties[:2]
	}
	related, err := r.Run.properties(ctx, r.origin.Unit, properties...)
	if err != nil {
		return err
	}
	for _, name := range related.list(properties...) {
		if !strings.HasSuffix(name, ".service") {
			continue
		}
		u, err := r.Run.unit(ctx, name)
		if err != nil {
			return err
		}
		if u.running() || u.enabled() {
			return hint.New(name+" depends on "+r.origin.Unit+", so it would stop with keepalived or start it again",
				"remove that dependency, which `systemctl cat "+name+" "+r.origin.Unit+"` shows")
		}
	}
	return nil
}

// checkIptables looks for the rules with which a keepalived that does not use nftables drops packets for the VIPs. They
// cannot be told from the operator's, so only keepalived may remove them.
func (r *cutoverRun) checkIptables(ctx context.Context) error {
	keyword := r.conf.DropKeyword()
	if keyword == "" || !r.isMaster || !r.keepalived.VRRP {
		return nil
	}
	for _, tool := range []string{"iptables-legacy-save", "ip6tables-legacy-save", "iptables-save", "ip6tables-save"} {
		rules, _ := r.Run(ctx, tool) // it need not be installed
		for line := range strings.Lines(rules) {
			rule := strings.TrimSpace(line)
			isAboutVIP := cutover.Conf(rule).Names(r.VIPs) || strings.Contains(rule, "--match-set keepalived")
			hasOtherMatch := strings.Contains(rule, " -p ") || strings.Contains(rule, " -i ")
			if strings.HasSuffix(rule, "-j DROP") && isAboutVIP && !hasOtherMatch {
				return hint.New("keepalived drops packets for the VIP with a rule that would outlast it: "+rule,
					"delete "+keyword+" from "+r.origin.File+", and run `systemctl reload keepalived`, which keeps the VIP")
			}
		}
	}
	return nil
}

// awaitScripts waits for the scripts that are running now, since they would end with keepalived. One may be promoting
// a database, or have become the service by exec.
func (r *cutoverRun) awaitScripts(ctx context.Context) error {
	first, err := r.Keepalived.Find(r.origin.File)
	if err != nil || !first.VRRP {
		return err
	}
	if err := r.Keepalived.Thaw(first); err != nil {
		return err
	}
	return r.Await(ctx, "keepalived's scripts to end", func(context.Context) error {
		now, err := r.Keepalived.Find(r.origin.File)
		for _, s := range now.Scripts {
			if slices.ContainsFunc(first.Scripts, func(old cutover.Script) bool { return old.PID == s.PID }) {
				return hint.New(fmt.Sprintf("`%s` (process %d) is a script of keepalived, and would end with it", s.Command, s.PID),
					"repeat the command when it has ended; if it is the service, have the script start that with `systemctl start`")
			}
		}
		return err
	})
}
