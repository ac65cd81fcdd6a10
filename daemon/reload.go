package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// validateOnHost returns all problems of a configuration on this host, as `vipd
// check` does.
func validateOnHost(ctx context.Context, c *config.Config) error {
	problems := []error{c.CheckHost(), checkUnits(ctx, c), tryAddress(ctx, c.Node.Address.Addr()), conflictWithInstances(c), c.Admin.TLS.Check()}
	for _, g := range c.All() {
		problems = append(problems, checkRoutes(g.VIP))
		if len(g.VIP.Addresses) > 0 {
			b := vip.NewBinder(g.VIP)
			problems = append(problems, vip.Try(g.VIP), b.Bindable(), checkNotForeign(b))
		}
	}
	return errors.Join(problems...)
}

// tryPorts returns an error for each new port in next that is in use. Unlike
// the reload's own attempt, it also covers dry runs and groups that are not
// running yet.
func tryPorts(ctx context.Context, now, next *config.Config) error {
	own := map[uint16]bool{now.Admin.Listen.Port(): true}
	for _, part := range now.All() {
		own[part.Probe.Listen.Port()] = true
	}
	try := func(key string, at netip.AddrPort) error {
		if !at.IsValid() || own[at.Port()] {
			return nil
		}
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", at.String())
		if err != nil {
			return listenFailure(key, err)
		}
		return listener.Close()
	}
	problems := []error{try("admin.listen", next.Admin.Listen)}
	for _, part := range next.All() {
		problems = append(problems, try("probe.listen", part.Probe.Listen))
	}
	return errors.Join(problems...)
}

// Reload applies the current configuration file to all groups, or changes
// nothing and returns all reasons. Concurrent calls are serialized, and each
// reads the file afresh.
func (h *host) Reload(ctx context.Context, r control.Reload) (control.Reloaded, error) {
	end, err := h.reloads.begin(ctx)
	if err != nil {
		return control.Reloaded{}, err
	}
	defer end()
	next, err := h.readFile()
	if err != nil {
		return control.Reloaded{}, refusal(err)
	}
	answer, err := h.reloadWith(ctx, next, config.Difference(h.cfg.settings(), next), r.DryRun)
	if err != nil {
		return control.Reloaded{}, refusal(err)
	}
	return answer, nil
}

// reloadWith validates and applies next. The caller holds [host.reloads].
func (h *host) reloadWith(ctx context.Context, next *config.Config, changes []config.Change, dryRun bool) (control.Reloaded, error) {
	if err := h.validate(ctx, next, changes); err != nil {
		return control.Reloaded{}, err
	}
	answer := control.Reloaded{File: next.File, Changes: settingsOf(changes), Warnings: []string{}}
	if !dryRun && len(changes) > 0 {
		lostRoutes := h.watchStaticRoutes(next)
		warnings, err := h.apply(ctx, h.all(), next)
		if err != nil {
			return control.Reloaded{}, err
		}
		answer.Warnings = append(answer.Warnings, slices.Concat(warnings, lostRoutes())...)
	}
	if !dryRun {
		h.verifier.devices.Recheck() // a params_file may have changed
	}
	if !dryRun || len(changes) == 0 {
		h.pending.Store(nil)
	}
	answer.Warnings = append(answer.Warnings, diag.Lines(slices.Concat(h.detectDiagnostics(), h.missingTargets(next), h.unitWarnings(ctx, next)))...)
	for _, d := range h.previewDisputes(next) {
		answer.Warnings = append(answer.Warnings, hint.Text(d))
	}
	return answer, nil
}

func settingsOf(changes []config.Change) (all []control.Setting) {
	for _, c := range changes {
		all = append(all, control.Setting{Key: c.Key, From: c.From, To: c.To})
	}
	return all
}

// validate returns all reasons not to apply next. It changes nothing.
func (h *host) validate(ctx context.Context, next *config.Config, changes []config.Change) (err error) {
	if problems := next.Obstacles(changes); len(problems) > 0 {
		err = &config.Errors{Problems: problems}
	}
	if err = errors.Join(err, h.cfg.Fit(ctx, next), h.checkFileStable(next), refuseUnlinkedRename(h.cfg.settings(), next)); err != nil {
		return err
	}
	if err := h.refuseStranding(ctx, next); err != nil {
		return err
	}
	return errors.Join(h.refuseDisputed(ctx, next), h.checkAddedNotInUse(ctx, next))
}

// refuseStranding returns an error if next moves an address out of a group for which an absent member claims
// it. The new group would get no grant until that member has reloaded too.
func (h *host) refuseStranding(ctx context.Context, next *config.Config) error {
	var added []string
	for _, part := range next.All() {
		added = append(added, except(addressStrings(part), addressStrings(h.cfg.settings().In(part.Group)))...)
	}
	if len(added) == 0 {
		return nil
	}
	s := h.node.Ask(ctx)
	if s.Reachable < 0 { // nothing is known of the members
		for _, g := range h.all() {
			if moving := leaving(g.cfg.settings(), next); len(moving) > 0 && g.serves() {
				return hint.New(moving[0]+" can't move to another group while the cluster has no leader", "see `vipd status`, and repeat the command")
			}
		}
		return nil
	}
	for _, m := range s.Hosts() {
		a, conflicts := h.claimedElsewhere(m.ID, added, next)
		if m.ID == s.ID || !conflicts {
			continue
		}
		// A new leader at first assumes that every member is up, so the member must
		// also respond.
		if m.Stopped || m.Contact < 0 || m.Contact > s.Detect || !h.node.Responds(ctx, m.ID) {
			return hint.New(fmt.Sprintf("%s would have no holder until %s is back: that host still has it in another group", a, m.Name),
				fmt.Sprintf("start vipd on %[1]s first, or `vipd remove %[1]s` if it is gone for good", m.Name))
		}
	}
	return nil
}

// claimedElsewhere returns one of the addresses that a member claims for another group than next has it in.
func (h *host) claimedElsewhere(id string, addresses []string, next *config.Config) (address string, found bool) {
	for name, claimed := range h.node.Claimed(id) {
		for _, a := range except(claimed, addressStrings(next.In(name))) {
			if slices.Contains(addresses, a) {
				return a, true
			}
		}
	}
	return "", false
}

// refuseDisputed returns an error if a group that this host serves would get an address that another member has
// in another group. That member may have reloaded just before, so its new claim gets time to arrive.
func (h *host) refuseDisputed(ctx context.Context, next *config.Config) error {
	var added []string
	for _, g := range h.all() {
		if g.serves() {
			added = append(added, except(addressStrings(next.In(g.name)), addressStrings(g.cfg.settings()))...)
		}
	}
	return afterClaims(ctx, func() (err error) {
		for _, d := range h.previewDisputes(next) {
			if slices.ContainsFunc(d.Addresses, func(a string) bool { return slices.Contains(added, a) }) {
				err = errors.Join(err, d)
			}
		}
		return err
	})
}

// claimDelay is how long the claim of a member that has just reloaded may take to reach this host.
const claimDelay = time.Second

// afterClaims repeats a check that depends on the claims of other members until it passes, for claimDelay at most.
func afterClaims(ctx context.Context, check func() error) error {
	for deadline := time.Now().Add(claimDelay); ; {
		if err := check(); err == nil || time.Now().After(deadline) || !wait.Sleep(ctx, claimDelay/20) {
			return err
		}
	}
}

// reloads is a semaphore of size one that serializes configuration changes.
type reloads chan struct{}

// begin acquires the semaphore. Call end to release it.
func (r reloads) begin(ctx context.Context) (end func(), err error) {
	select {
	case r <- struct{}{}:
		return func() { <-r }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// checkFileStable returns an error if the file has changed since it was read: a
// program may still be writing it.
func (h *host) checkFileStable(next *config.Config) error {
	again, err := h.readFile()
	if err != nil || len(config.Difference(next, withRestartKeys(again, next))) > 0 {
		return hint.New(next.File+" was changed while it was read", "run the command again once the file is complete")
	}
	return nil
}

// refusal converts err to the error of a rejected reload, listing all reasons.
func refusal(err error) error {
	var reasons []string
	for _, reason := range flatten(err) {
		text := reason.Error()
		if advice := hint.Of(reason); advice != "" {
			text += "\nhint: " + advice
		}
		reasons = append(reasons, text)
	}
	if errors.Is(err, errRollback) {
		return &control.Error{Message: "the reload has failed, and could not be undone completely", Details: strings.Join(reasons, "\n\n"), Code: control.CodeFailed}
	}
	return &control.Error{
		Message: "nothing was changed: the daemon can't apply the configuration", Details: strings.Join(reasons, "\n\n"), Code: control.CodeUsage,
	}
}

// flatten returns the errors that [errors.Join] has joined.
func flatten(err error) []error {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return []error{err}
	}
	var all []error
	for _, e := range joined.Unwrap() {
		all = append(all, flatten(e)...)
	}
	return all
}
