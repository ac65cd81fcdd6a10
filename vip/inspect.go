package vip

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/vishvananda/netlink"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/netstate"
)

// Check verifies that the gate is attached in both directions on every
// interface.
//
// It gates interfaces that have appeared since the last call and forgets
// deleted ones. If another program was attached in front of the gate, it moves
// the gate back to the front with tcx, and fails with tc filters. After an
// error, the caller can no longer rely on the gate: one of its programs was
// removed or replaced, or an interface could not be gated. The VIPs must then
// stay unbound until Arm succeeds again. Check costs one dump of the interfaces
// and a few system calls for each.
func (g *Gate) Check() error {
	if g.adopted {
		return g.replaceAdopted()
	}
	g.lastFullCheck = time.Now()
	g.updateZones()
	if g.tcx {
		if err := g.ensureLabels(); err != nil {
			return fmt.Errorf("check gate: %w", err)
		}
	}
	links, err := netstate.Links()
	if err != nil {
		return fmt.Errorf("check gate: list links: %w", explainNetlink(err))
	}
	g.warnXDP(links)
	present := make(map[int]bool)
	var problems []error
	for _, link := range links {
		present[link.Attrs().Index] = true
		problems = append(problems, g.checkLink(link))
	}
	maps.DeleteFunc(g.gated, func(index int, _ bool) bool { return !present[index] })
	if g.relay != nil {
		g.relay.check()
	}
	return errors.Join(problems...)
}

// fullCheckInterval is the maximum time between full checks of all interfaces.
const fullCheckInterval = 20 * time.Second

// CheckChanges is an incremental Check for a caller that runs Watch and
// WatchOrder. It checks only the interfaces that have changed since the last
// call, unless the last full check is 20 s old.
func (g *Gate) CheckChanges(changes *Changes) error {
	err := g.checkSome(changes.take())
	if err == nil && g.tcx {
		maps.DeleteFunc(g.order, func(index int, _ programOrder) bool { return !g.gated[index] })
		changes.approve(maps.Clone(g.order))
	}
	return err
}

func (g *Gate) checkSome(links map[int]bool, all bool) error {
	if all || time.Since(g.lastFullCheck) >= fullCheckInterval {
		return g.Check()
	}
	g.updateZones()
	if g.relay != nil && (g.relay.Broken() != nil || g.relay.concerns(links)) {
		g.relay.check()
	}
	var problems []error
	for index, gone := range links {
		problems = append(problems, g.checkIndex(index, gone))
	}
	return errors.Join(problems...)
}

// checkIndex is like checkLink for an index whose interface may have been
// deleted or replaced.
func (g *Gate) checkIndex(index int, gone bool) error {
	if !gone && g.tcx && g.gated[index] && g.verifyTCX(index) == nil {
		return nil // avoids the much slower interface lookup
	}
	link, err := netlink.LinkByIndex(index)
	if _, missing := errors.AsType[netlink.LinkNotFoundError](err); missing {
		delete(g.gated, index)
		return nil
	}
	if err != nil {
		return fmt.Errorf("check gate: find interface %d: %w", index, explainNetlink(err))
	}
	if gone && (!g.tcx || g.verifyTCX(index) != nil) {
		delete(g.gated, index) // the index now belongs to a new, ungated interface
	}
	return g.checkLink(link)
}

// checkLink gates a new interface or verifies a known one. It succeeds if the
// interface has disappeared.
func (g *Gate) checkLink(link netlink.Link) error {
	index := link.Attrs().Index
	var err error
	switch {
	case g.tcx && g.gated[index]:
		err = g.verifyTCX(index)
	case g.tcx:
		if err = g.attachTCX(index); err == nil {
			err = g.verifyTCX(index)
		}
	case g.gated[index]:
		err = g.verify(link)
	default:
		if err = g.attach(link); err == nil {
			err = g.verify(link)
		}
	}
	if err != nil && exists(link) {
		return fmt.Errorf("gate on %s: %w", link.Attrs().Name, err)
	}
	g.gated[index] = true
	return nil
}

// warnXDP logs each interface with an XDP program once. XDP runs before the
// gate, so whatever it answers or forwards itself bypasses the gate.
func (g *Gate) warnXDP(links []netlink.Link) {
	found := make(map[int]bool)
	var names []string
	for _, link := range links {
		if a := link.Attrs(); a.Xdp != nil && a.Xdp.Attached {
			found[a.Index] = true
			if !g.xdp[a.Index] {
				names = append(names, a.Name)
			}
		}
	}
	g.xdp = found
	if len(names) > 0 {
		g.log.Warn("an XDP program gets packets before the gate; what it answers or forwards by itself is not gated", zap.Strings("links", names))
	}
}
