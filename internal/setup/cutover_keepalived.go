package setup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/keepalived/cutover"
)

// This file ends keepalived, keeps it from returning, and starts it again.

// sparing makes systemd do nothing when keepalived dies. Its unit may contain a service that a script has started.
const sparing = `# vipd cutover removes this file.
[Service]
KillMode=process
Restart=no
SuccessExitStatus=SIGKILL
ExecStop=
ExecStopPost=
`

// endKeepalived leaves the VIPs as they are, and runs no script.
func (r *cutoverRun) endKeepalived(ctx context.Context) error {
	if r.keepalived.VRRP {
		if err := r.saveOrigin(); err != nil { // first, since nobody could tell it afterwards
			return err
		}
		err := r.kill(ctx, func() error {
			err := r.checkRole(ctx)
			r.isKilled = err == nil
			return err
		})
		if err != nil {
			return err
		}
		r.changes = append(r.changes, "stopped keepalived, without running its scripts")
	}
	if r.state == inTrial { // an earlier command has started vipd, and perhaps killed keepalived
		r.undo = append(r.undo, func(ctx context.Context) error { return errors.Join(r.stopDaemon(ctx), r.removeData()) })
		r.isKilled = true
	}
	r.origin.OtherVRRP = r.Keepalived.SpeaksVRRP()
	if r.origin.OtherVRRP {
		r.warnOnce("another program on this host speaks VRRP, and was left alone",
			"`ss -wap` names it; it must not manage vipd's VIPs")
	}
	if err := errors.Join(r.saveOrigin(), r.removeDropIns(ctx)); err != nil {
		return err
	}
	return r.withholdVRRP(ctx)
}

// kill ends only keepalived's own processes.
func (r *cutoverRun) kill(ctx context.Context, confirm func() error) (err error) {
	k, err := r.Keepalived.Find(r.origin.File)
	if err != nil {
		return err
	}
	if k.Service == "" {
		return r.Keepalived.Kill(k, confirm)
	}
	defer func() { err = errors.Join(err, r.removeDropIns(ctx)) }()
	dropIn := file{path: filepath.Join(r.DropIns, k.Service+".d", dropInName), mode: 0o644}
	if err := os.MkdirAll(filepath.Dir(dropIn.path), 0o755); err != nil { //nolint:gosec // as systemd makes it
		return err
	}
	if err := errors.Join(dropIn.write(sparing), r.Run.systemctl(ctx, "daemon-reload")); err != nil {
		return err
	}
	if err := r.Keepalived.Kill(k, confirm); err != nil {
		return err
	}
	return r.Await(ctx, "systemd to notice that keepalived has ended", func(ctx context.Context) error {
		u, err := r.Run.properties(ctx, k.Service, "MainPID", "ActiveState")
		if u["MainPID"] == strconv.Itoa(k.PID) || u["ActiveState"] == "deactivating" {
			return hint.New(k.Service+" has not noticed that keepalived has ended", "see `systemctl status "+k.Service+"`")
		}
		return err
	})
}

// dropInName sorts after those of the operator.
const dropInName = "zz-vipd-cutover.conf"

// removeDropIns also removes one that an interrupted command has left.
func (r *cutoverRun) removeDropIns(ctx context.Context) (err error) {
	names, _ := filepath.Glob(filepath.Join(r.DropIns, "*.d", dropInName)) // the pattern is valid
	if len(names) == 0 {
		return nil
	}
	for _, name := range names {
		err = errors.Join(err, os.Remove(name))
		_ = os.Remove(filepath.Dir(name)) // unless it has others
	}
	return errors.Join(err, r.Run.systemctl(ctx, "daemon-reload"))
}

func (r *cutoverRun) saveOrigin() error {
	saved, err := readFile(string(r.Origin))
	if err != nil {
		return err
	}
	if !r.hasSavedOrigin {
		r.undo = append(r.undo, func(context.Context) error { return saved.restore() })
		r.hasSavedOrigin = true
	}
	text, err := json.Marshal(r.origin)
	if err != nil {
		return err
	}
	return forDaemon(string(r.Origin)).write(string(text) + "\n")
}

// withholdVRRP takes the configuration from a keepalived that may start again: one that balances load, or an
// unmanaged one.
func (r *cutoverRun) withholdVRRP(ctx context.Context) error {
	runsWithoutVRRP := r.keepalived.PID != 0 && !r.keepalived.VRRP
	if runsWithoutVRRP || (r.Balancer == "" && !r.origin.Unmanaged) {
		return nil
	}
	if _, missing := os.Lstat(r.origin.SavedFile()); missing != nil || r.hasVRRPFile() {
		if err := os.Rename(r.origin.File, r.origin.SavedFile()); err != nil {
			return err
		}
		r.changes = append(r.changes, "moved "+r.origin.File+" to "+r.origin.SavedFile()+", so that VRRP cannot start again")
	}
	if r.Balancer == "" {
		return nil
	}
	next := file{path: r.origin.File, mode: 0o600}
	if err := next.write(r.Balancer); err != nil {
		return err
	}
	r.changes = append(r.changes, "started keepalived without VRRP")
	if err := r.launch(ctx); err != nil {
		return err
	}
	return r.Daemon.Settle(ctx) // its check may have failed meanwhile
}

func (r *cutoverRun) hasVRRPFile() bool {
	conf, _ := cutover.ReadConf("/", r.origin.File) // it may be missing
	return conf.HasVRRP()
}

func (r *cutoverRun) cleanUp(context.Context) error {
	r.changes = append(r.changes, r.Keepalived.CleanUp(r.conf)...)
	return nil
}

// restoreKeepalived undoes endKeepalived.
func (r *cutoverRun) restoreKeepalived(ctx context.Context) error {
	if !r.isKilled {
		return nil
	}
	return r.startKeepalived(ctx)
}

// startKeepalived makes it run with VRRP, and leaves one alone that does.
func (r *cutoverRun) startKeepalived(ctx context.Context) error {
	k, err := r.Keepalived.Find(r.origin.File)
	if err = errors.Join(err, r.removeDropIns(ctx)); err != nil {
		return err
	}
	if k.VRRP {
		return r.Keepalived.Thaw(k)
	}
	if k.PID != 0 {
		if err := r.kill(ctx, func() error { return nil }); err != nil {
			return err
		}
	}
	if !r.hasVRRPFile() {
		err := os.Rename(r.origin.SavedFile(), r.origin.File)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return r.launch(ctx)
}

// launch starts keepalived as it was started before. A command gets a unit of its own, so that it outlasts the login.
func (r *cutoverRun) launch(ctx context.Context) error {
	if r.origin.Command == nil {
		return r.Run.systemctl(ctx, "restart", r.origin.Unit) // the unit of a SysV script is still active
	}
	_, err := r.Run(ctx, slices.Concat([]string{
		"systemd-run", "--quiet", "--collect", "--remain-after-exit", "--property=KillMode=process",
		"--property=WorkingDirectory=" + r.origin.Dir, "--setenv=PWD=" + r.origin.Dir, "--",
	}, r.origin.Command)...)
	if err != nil {
		return fmt.Errorf("start keepalived: %w", err)
	}
	return nil
}

// properties returns some of those that [Runner.unit] lacks.
func (run Runner) properties(ctx context.Context, name string, properties ...string) (unit, error) {
	out, err := run(ctx, "systemctl", "show", "--property", strings.Join(properties, ","), "--", name)
	u := make(unit)
	for line := range strings.Lines(out) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		u[key] = value
	}
	return u, err
}
