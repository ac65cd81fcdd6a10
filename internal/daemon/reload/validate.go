package reload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/daemon/ownaddress"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// validate returns all reasons not to apply next. It changes nothing.
func (h *Reloader) validate(ctx context.Context, next *config.Config, changes []config.Change) error {
	if err := h.validateOnHost(ctx, next, changes); err != nil {
		return err
	}
	return errors.Join(h.refuseDisputed(ctx, next), h.checkAddedNotInUse(ctx, next))
}

// validateOnHost returns the reasons not to apply next that would remain if the running members reloaded first.
func (h *Reloader) validateOnHost(ctx context.Context, next *config.Config, changes []config.Change) (err error) {
	if err := h.refuseOthers(next); err != nil {
		return err
	}
	if problems := next.Obstacles(changes); len(problems) > 0 {
		err = &config.Errors{Problems: problems}
	}
	vote, _ := h.Cluster.Status().CastingVote()
	err = errors.Join(err, next.CheckPair(string(pair.ModeOf(vote.ID))))
	if err = errors.Join(err, h.Fit(ctx, next), h.checkFileStable(next), refuseUnlinkedRename(h.File(), next)); err != nil {
		return err
	}
	if err := h.refuseStranding(ctx, next); err != nil {
		return err
	}
	return errors.Join(h.refuseUnwritable(ctx, next), h.refuseFailingHolderChecks(ctx, next))
}

// refuseOthers returns an error if next is meant for another host.
func (h *Reloader) refuseOthers(next *config.Config) error {
	own := config.Member{Name: h.File().Node.Name, Address: h.File().Node.Address}
	s := h.Cluster.Outline()
	if expected := next.Formation.Expect; s.Cluster == "" && len(expected) > 0 && !slices.Contains(expected, next.Node.Address) {
		return hint.New("cluster.expect lacks "+own.Address.String()+", the address with which vipd runs",
			"add it; if the list has another address of this host, run `systemctl restart "+config.Unit(next.Name)+"`")
	}
	var members ownaddress.Membership
	for _, m := range s.Hosts() {
		members.Add(m.Name, m.Address, m.ID == s.ID)
	}
	return next.RefuseOthers(own, members.Others)
}

// refuseUnwritable returns an error if next moves a VIP that this host serves to another group, and a member cannot
// write. The VIP is down until all members have stored their new claims, and a new group has elected its holder.
func (h *Reloader) refuseUnwritable(ctx context.Context, next *config.Config) error {
	moving := h.servedAndMoving(next)
	if len(moving) == 0 {
		return nil
	}
	if err := h.Cluster.Membership.CheckAllWrite(ctx); err != nil {
		return fmt.Errorf("%s can't move to another group: %w", moving[0], err)
	}
	return nil
}

// servedAndMoving returns the VIPs that this host serves and that next moves to another group.
func (h *Reloader) servedAndMoving(next *config.Config) (moving []string) {
	for _, g := range h.Groups() {
		if g.VIPs.Serves() {
			moving = append(moving, config.LeavingVIPs(g.Current.Load(), next)...)
		}
	}
	return moving
}

// refuseStranding returns an error if next moves an address out of a group for which an absent member claims
// it. The new group would get no grant until that member has reloaded too.
func (h *Reloader) refuseStranding(ctx context.Context, next *config.Config) error {
	var added []string
	for _, part := range next.All() {
		added = append(added, config.Except(config.VIPAddresses(part), config.VIPAddresses(h.File().In(part.Group)))...)
	}
	if len(added) == 0 {
		return nil
	}
	s := h.Cluster.Ask(ctx)
	if s.Reachable < 0 { // nothing is known of the members
		if moving := h.servedAndMoving(next); len(moving) > 0 {
			return hint.New(moving[0]+" can't move to another group while the cluster has no leader", "see `vipd status`, and repeat the command")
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
		if m.Stopped || m.Contact < 0 || m.Contact > s.Detect || !h.Cluster.Responds(ctx, m.ID) {
			return hint.New(fmt.Sprintf("%s would have no holder until %s is back: that host still has it in another group", a, m.Name),
				fmt.Sprintf("start vipd on %[1]s first, or `vipd remove %[1]s` if it is gone for good", m.Name))
		}
	}
	return nil
}

// claimedElsewhere returns one of the addresses that a member claims for another group than next has it in.
func (h *Reloader) claimedElsewhere(id string, addresses []string, next *config.Config) (address string, found bool) {
	for name, claimed := range h.Cluster.Claims.Claimed(id) {
		for _, a := range config.Except(claimed, config.VIPAddresses(next.In(name))) {
			if slices.Contains(addresses, a) {
				return a, true
			}
		}
	}
	return "", false
}

// refuseDisputed returns an error if a group that this host serves would get an address that another member has
// in another group. That member may have reloaded just before, so its new claim gets time to arrive.
func (h *Reloader) refuseDisputed(ctx context.Context, next *config.Config) error {
	var added []string
	for _, g := range h.Groups() {
		if g.VIPs.Serves() {
			added = append(added, config.Except(config.VIPAddresses(next.In(g.Name)), config.VIPAddresses(g.Current.Load()))...)
		}
	}
	return afterClaims(ctx, func() (err error) {
		if h.awaitsOnlyHolders(added, next) {
			return nil
		}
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
	deadline := time.Now().Add(claimDelay)
	for {
		if err := check(); err == nil || time.Now().After(deadline) || !wait.Sleep(ctx, claimDelay/20) {
			return err
		}
	}
}

// checkFileStable returns an error if the file has changed since it was read: a
// program may still be writing it.
func (h *Reloader) checkFileStable(next *config.Config) error {
	again, err := h.ReadFile()
	if err != nil || len(config.Difference(next, config.WithRestartKeys(again, next))) > 0 {
		return hint.New(next.File+" was changed while it was read", "run the command again once the file is complete")
	}
	return nil
}

// previewDisputes returns the disputes that applying file on this host would
// cause.
func (h *Reloader) previewDisputes(file *config.Config) []cluster.Dispute {
	all := make(map[string][]string)
	for _, part := range file.All() {
		all[part.Group] = config.VIPAddresses(part)
	}
	return h.Cluster.Claims.Preview(all)
}

// checkAddedNotInUse returns an error if a machine outside the cluster answers for an address that next adds. The
// holder of a group checks that. A group that is new here may have no holder, so every host checks, but
// ignores the addresses that another member claims: that member may answer by now.
func (h *Reloader) checkAddedNotInUse(ctx context.Context, next *config.Config) error {
	if h.Cluster.Status().Cluster == "" {
		return nil // init checks
	}
	now := h.File()
	var lists []vip.Config
	var served []string
	for _, part := range next.All() {
		added := config.WithoutVIPs(part, config.IPs(now.Floating()))
		switch {
		case slices.ContainsFunc(h.Groups(), func(g *Target) bool { return g.Name == part.Group && g.Node.Lease().Held }):
			lists = append(lists, added.VIP)
			served = append(served, config.VIPAddresses(added)...)
		case len(now.In(part.Group).VIP.Addresses) == 0:
			lists = append(lists, added.VIP)
		}
	}
	owners, err := h.Duplicates.Find(lists)
	if err != nil {
		return err
	}
	return afterClaims(ctx, func() error {
		claimed := config.Except(h.claimedByOthers(), served)
		return lanwatch.InUseError(slices.DeleteFunc(slices.Clone(owners), func(o vip.Owner) bool { return slices.Contains(claimed, o.Addr.String()) }))
	})
}

// claimedByOthers lists the addresses that other members claim, for any group.
func (h *Reloader) claimedByOthers() (all []string) {
	s := h.Cluster.Status()
	for _, m := range s.Hosts() {
		for _, addresses := range h.Cluster.Claims.Claimed(m.ID) {
			if m.ID != s.ID {
				all = append(all, addresses...)
			}
		}
	}
	return all
}

// watchStaticRoutes is called before a reload. The function that it returns warns of the routes that vipd does
// not manage and that the kernel has since deleted with a VIP.
func (h *Reloader) watchStaticRoutes(next *config.Config) (warnings func() []string) {
	var before []string
	if slices.ContainsFunc(h.Groups(), func(g *Target) bool {
		return g.VIPs.Serves() && len(g.Current.Load().VIP.Without(next.In(g.Name).VIP).Addresses) > 0
	}) {
		before, _ = h.StaticRoutes() // the warning is not worth refusing the reload
	}
	return func() []string {
		if len(before) == 0 {
			return nil
		}
		after, err := h.StaticRoutes()
		if lost := config.Except(before, after); err == nil && len(lost) > 0 {
			return []string{fmt.Sprintf("the kernel deleted routes together with a VIP: %.500s; list them in vip.routes, and vipd maintains them",
				strings.Join(lost, ", "))}
		}
		return nil
	}
}

// A holder whose group receives a VIP from another group reloads last, because the VIP is granted only when no member
// has it in its old group. If the groups of several holders receive VIPs, as in a swap, they cannot all be last. One
// then goes ahead: its group keeps serving its other VIPs, and binds the new ones once the others have reloaded.

// awaitsOnlyHolders reports whether all members that keep the addresses from this host would refuse next themselves.
func (h *Reloader) awaitsOnlyHolders(addresses []string, next *config.Config) bool {
	awaited := h.keepers(h.Cluster.Outline().ID, addresses, next)
	wouldAccept := func(id string) bool { return len(h.keepers(id, h.received(id, next), next)) == 0 }
	return len(awaited) > 0 && !slices.ContainsFunc(awaited, wouldAccept)
}

// keepers returns the IDs of the members, apart from one, that claim one of the addresses for another group than next.
func (h *Reloader) keepers(except string, addresses []string, next *config.Config) (ids []string) {
	for _, m := range h.Cluster.Outline().Hosts() {
		if _, keeps := h.claimedElsewhere(m.ID, addresses, next); keeps && m.ID != except {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// received returns the addresses that next adds to the groups that another member leads and has VIPs in.
func (h *Reloader) received(id string, next *config.Config) (addresses []string) {
	for _, g := range h.Groups() {
		if had := h.Cluster.Claims.Claimed(id)[g.Name]; len(had) > 0 && g.Node.Outline().Leader.ID == id {
			addresses = append(addresses, config.Except(config.VIPAddresses(next.In(g.Name)), had)...)
		}
	}
	return addresses
}
