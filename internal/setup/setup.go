package setup

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/daemon/ownaddress"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/route"
)

// Host is the machine to set up.
type Host struct {
	File    string         // the configuration
	Unit    string         // the unit that runs vipd with File
	DataDir string         // the default data directory of that instance
	Peer    netip.AddrPort // the member to join; zero on the first host
	Address netip.AddrPort // at which a cluster knows this host; zero if it is no member
	Network route.Network
	Run     Runner
	Daemon  Daemon
	Warn    func(diag.Diagnostic)
	// Listeners returns the sockets of a unit, and whether those are all. It may be nil.
	Listeners func(ctx context.Context, unit string) ([]netstate.Listener, bool, error)
}

// Daemon is vipd on the host, whether it runs or not.
type Daemon interface {
	// Cluster returns the cluster that the host is in or has begun to join, or "".
	Cluster(ctx context.Context) (string, error)
	// Check returns why the host could not enter the cluster with this configuration and address. It changes nothing.
	Check(ctx context.Context, text string, address netip.AddrPort) error
	// Warnings returns what is unwise about the file that was written, or missing for it.
	Warnings(ctx context.Context) []diag.Diagnostic
	// Settle waits until the daemon, which has just started, is ready for Enter.
	Settle(ctx context.Context) error
	// Enter makes the running daemon bootstrap or join. It may be repeated on a member.
	Enter(ctx context.Context) error
	// Checks returns the names of the members' checks.
	Checks(ctx context.Context) []string
	Reload(ctx context.Context) error
	// Leave takes the running daemon out of the cluster that Enter failed to enter.
	Leave(ctx context.Context) error
	// Release removes what the stopped daemon has left in the kernel.
	Release() error
}

// Run sets the host up and enters the cluster. It returns a line for each change, and any advice. After an error the host
// is as it was, unless the error says otherwise. On a member that was set up with the same flags, Run
// only makes sure that vipd runs, and enters again.
func Run(ctx context.Context, r Request, h Host) (changes []string, err error) {
	s := &setup{Host: h, running: make(map[string]netip.AddrPort)}
	if err = s.prepare(ctx, r.effective()); err == nil {
		err = s.apply(ctx)
	}
	if err == nil {
		s.addLiveness(ctx, r.effective().Flags())
		return s.changes, nil
	}
	if ctx.Err() != nil {
		err = diag.SetupInterrupted().Err()
	}
	return nil, s.rollBack(context.WithoutCancel(ctx), err)
}

// setup is one run.
type setup struct {
	Host
	member    bool // already, so the file and the services stay as they are
	before    file
	plan      plan
	text      string // of the new file
	vipd      unit
	services  []unit
	umbrellas []unit
	running   map[string]netip.AddrPort // the key liveness that fitted each unit before it was stopped

	changes []string
	undo    []func(context.Context) error
}

// prepare makes the plan and checks it. It changes nothing.
func (s *setup) prepare(ctx context.Context, r Request) (err error) {
	if s.vipd, err = s.Run.unit(ctx, s.Unit); err != nil {
		return err
	}
	if state := s.vipd["LoadState"]; state != "loaded" {
		return diag.SetupUnitUnusable(s.vipd.name(), state).Err()
	}
	if s.before, err = readFile(s.File); err != nil {
		return err
	}
	cluster, err := s.Daemon.Cluster(ctx)
	s.member = cluster != ""
	switch {
	case err != nil:
		return err
	case s.member && s.repeats(r):
		return nil
	case s.member:
		return diag.SetupAlreadyMember(cluster, s.File).Err()
	case !s.before.replaceable():
		return diag.SetupFileEdited(s.File, s.vipd.name()).Err()
	}
	if s.plan, err = derive(r, s.Peer, s.Network); err != nil {
		return err
	}
	s.plan.key = s.storeKey()
	if s.plan.key == "" && strings.HasPrefix(s.plan.store, "vipd://") { // other stores accept a cloud identity
		return diag.SetupUnsupported("a token for "+s.plan.store,
			"run `vipd witness token create` on the machine of the store, and put its token line into "+s.keyFile()+" here, with mode 0600").Err()
	}
	for _, name := range r.Services {
		u, err := s.Run.service(ctx, name)
		if err != nil {
			return err
		}
		s.services = append(s.services, u)
	}
	if s.services, err = s.Run.withTriggers(ctx, s.services); err != nil {
		return err
	}
	for _, u := range s.services {
		s.plan.services = append(s.plan.services, u.name()) // disabling a unit removes its aliases
	}
	if s.umbrellas, err = s.Run.umbrellas(ctx, s.services); err != nil {
		return err
	}
	s.text = s.plan.text(r.Flags())
	if err := s.Daemon.Check(ctx, s.text, s.plan.node); err != nil {
		return err
	}
	for _, f := range s.Run.firewalls(ctx, s.plan) {
		if s.Peer.IsValid() && f.blocksPeers(s.plan) { // the cluster would admit a member that it cannot reach
			return f.diagnostic().Err()
		}
		s.Warn(f.diagnostic())
	}
	return nil
}

// storeKey returns the credentials for the store if they are in the usual place, or else "".
func (s *setup) storeKey() string {
	if _, err := os.Stat(s.keyFile()); err != nil || s.plan.store == "" {
		return ""
	}
	return s.keyFile()
}

func (s *setup) keyFile() string { return filepath.Join(filepath.Dir(s.File), "witness.key") }

// repeats reports whether the present file was generated from the same request.
func (s *setup) repeats(r Request) bool {
	return flagsIn(s.before.content) == r.Flags() && r.CheckAddress(s.Address, "") == nil
}

func (s *setup) apply(ctx context.Context) error {
	steps := []func(context.Context) error{s.stopVipd, s.writeFile, s.takeOverServices, s.startVipd, s.Daemon.Settle, s.enter}
	if s.member {
		steps = []func(context.Context) error{s.startVipd, s.Daemon.Enter}
	}
	return runSteps(ctx, steps)
}

func runSteps(ctx context.Context, steps []func(context.Context) error) error {
	for _, step := range steps {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// rollBack undoes the changes, the last one first, and returns the error to report.
func (s *setup) rollBack(ctx context.Context, cause error) error {
	var failed error
	for _, undo := range slices.Backward(s.undo) {
		failed = errors.Join(failed, undo(ctx))
	}
	if failed != nil {
		return diag.SetupIncomplete(cause, hint.Of(cause), failed).Err()
	}
	return cause
}

// change runs systemctl. The reverse is recorded first, because a failed command may have had an effect.
func (s *setup) change(ctx context.Context, verb, reverse string, u unit) error {
	s.undo = append(s.undo, func(ctx context.Context) error { return s.Run.systemctl(ctx, reverse, u.name()) })
	return s.Run.systemctl(ctx, verb, u.name())
}

// stopVipd stops a daemon that runs, or keeps failing, with the old file.
func (s *setup) stopVipd(ctx context.Context) error {
	if !s.vipd.running() {
		return nil
	}
	if err := s.change(ctx, "stop", "start --no-block", s.vipd); err != nil {
		return err
	}
	return s.Daemon.Release()
}

func (s *setup) writeFile(context.Context) error {
	dir := filepath.Dir(s.File)
	if err := os.Mkdir(dir, 0o755); err == nil { //nolint:gosec // an unprivileged vipd must read it
		s.undo = append(s.undo, func(context.Context) error { return os.Remove(dir) })
	}
	if err := s.before.private().write(s.text); err != nil {
		return fmt.Errorf("write %s: %w", s.File, err)
	}
	s.undo = append(s.undo, func(context.Context) error { return s.before.restore() })
	s.changes = append(s.changes, fmt.Sprintf("wrote %s: %s", s.File, s.plan))
	return nil
}

// takeOverServices takes the services out of the boot, and stops them in reverse order.
func (s *setup) takeOverServices(ctx context.Context) error {
	for _, u := range s.umbrellas {
		if err := s.disable(ctx, u); err != nil {
			return err
		}
		s.changes = append(s.changes, "disabled "+u.name()+", which would start its parts at boot")
	}
	for _, u := range slices.Backward(s.services) {
		var done []string
		if u.enabled() {
			if err := s.disable(ctx, u); err != nil {
				return err
			}
			done = append(done, "disabled")
		}
		if u.running() {
			s.noteLiveness(ctx, u.name())
			if err := s.change(ctx, "stop", "start", u); err != nil {
				return err
			}
			done = append(done, "stopped")
		}
		if len(done) > 0 {
			s.changes = append(s.changes, strings.Join(done, " and ")+" "+u.name()+": vipd runs it on the holder")
		}
	}
	for _, d := range s.Daemon.Warnings(ctx) {
		s.Warn(d)
	}
	return nil
}

// disable is not interrupted, or a linked unit could be lost.
func (s *setup) disable(ctx context.Context, u unit) error {
	ctx = context.WithoutCancel(ctx)
	target := u.linkTarget()
	if err := s.change(ctx, "disable", "enable", u); err != nil || target == "" {
		return err
	}
	return s.Run.systemctl(ctx, "link", target)
}

func (s *setup) startVipd(ctx context.Context) error {
	if !s.vipd.enabled() {
		if err := s.change(ctx, "enable", "disable", s.vipd); err != nil {
			return err
		}
	}
	if s.member && s.vipd.running() {
		return nil
	}
	if !s.member {
		if err := s.prepareCleanUp(ctx); err != nil {
			return err
		}
		// The file does not tell the daemon its address.
		if err := ownaddress.Choose(s.DataDir, s.plan.node); err != nil {
			return err
		}
	}
	if err := s.change(ctx, "start", "stop", s.vipd); err != nil {
		return diag.SetupStartFailed(s.vipd.name()).Err()
	}
	s.changes = append(s.changes, "enabled and started "+s.vipd.name())
	return nil
}

// prepareCleanUp records how to remove what a start of vipd leaves: its data, its gate and its helper units.
func (s *setup) prepareCleanUp(ctx context.Context) error {
	prune, err := pruner(s.DataDir)
	if err != nil {
		return err
	}
	var idle []string
	for _, name := range s.vipd.helpers() {
		if s.Run.systemctl(ctx, "is-active", name) != nil {
			idle = append(idle, name)
		}
	}
	s.undo = append(s.undo, func(ctx context.Context) error {
		own := append(idle, s.vipd.name())
		err := s.Run.systemctl(ctx, "stop", own...)
		_ = s.Run.systemctl(ctx, "reset-failed", own...) // fails for a unit that systemd has unloaded
		return errors.Join(err, s.Daemon.Release(), prune())
	})
	return nil
}

// enterGrace is how long an interrupt waits for a bootstrap or join that is under way. One that ends by
// then counts, since other members may have seen it.
const enterGrace = 3 * time.Second

func (s *setup) enter(ctx context.Context) error {
	detached, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(enterGrace, cancel) })()
	err := s.Daemon.Enter(detached)
	if err == nil {
		return nil
	}
	leaving, done := context.WithTimeout(context.WithoutCancel(ctx), 15*time.Second)
	defer done()
	if stuck := s.Daemon.Leave(leaving); stuck != nil { // the cluster may count on this host, so its data must stay
		s.undo = []func(context.Context) error{func(context.Context) error { return stuck }}
	}
	return err
}
