package vip

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/vishvananda/netlink"
	"go.uber.org/zap"
)

// Check asks the kernel whether the gate is in place on both sides of every link.
//
// Check attaches the programs to links that have appeared since the last call, and forgets links
// that have gone. If another program has got before the gate on a link, tcx lets Check put the gate
// first again; with tc filters that is an error. An error means that the caller can no longer rely
// on the gate: one of the gate's programs was removed or replaced, or a link could not be gated.
// Then the addresses must come off the links until Arm has succeeded again. Check costs a list of
// all links, and some system calls for each link.
func (g *Gate) Check() error {
	g.looked = time.Now()
	g.updateZones()
	if g.tcx {
		if err := g.remember(); err != nil {
			return fmt.Errorf("check gate: %w", err)
		}
	}
	links, err := consistent(netlink.LinkList)
	if err != nil {
		return fmt.Errorf("check gate: list links: %w", explainNetlink(err))
	}
	g.nameXDP(links)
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

// fullLook is how old the last look at all links may be.
const fullLook = 20 * time.Second

// CheckChanges is Check for a caller that runs Watch and WatchOrder. It looks only at the links that have
// changed since the last call, unless the last look at everything was 20 s ago.
func (g *Gate) CheckChanges(changes *Changes) error {
	err := g.checkSome(changes.take())
	if err == nil && g.tcx {
		maps.DeleteFunc(g.order, func(index int, _ sides) bool { return !g.gated[index] })
		changes.approve(maps.Clone(g.order))
	}
	return err
}

func (g *Gate) checkSome(links map[int]bool, all bool) error {
	if all || time.Since(g.looked) >= fullLook {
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

// checkIndex is checkLink for the index of a link that may have gone. A new link may have the index
// now.
func (g *Gate) checkIndex(index int, gone bool) error {
	if !gone && g.tcx && g.gated[index] && g.verifyTCX(index) == nil {
		return nil // done without a request for the link, which takes much longer
	}
	link, err := netlink.LinkByIndex(index)
	if _, missing := errors.AsType[netlink.LinkNotFoundError](err); missing {
		delete(g.gated, index)
		return nil
	}
	if err != nil {
		return fmt.Errorf("check gate: find link %d: %w", index, explainNetlink(err))
	}
	if gone && (!g.tcx || g.verifyTCX(index) != nil) {
		delete(g.gated, index) // the index belongs to a new link that is not gated yet
	}
	return g.checkLink(link)
}

// checkLink gates a new link, and checks the gate of a known link. A link that has gone meanwhile
// is no error.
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

// nameXDP logs the links with XDP programs, each link once. An XDP program gets packets before the
// gate. What the XDP program answers or forwards by itself gets past the gate.
func (g *Gate) nameXDP(links []netlink.Link) {
	found := make(map[int]bool)
	var names []string
	for _, link := range links {
		if a := link.Attrs(); a.Xdp != nil && a.Xdp.Attached {
			if found[a.Index] = true; !g.xdp[a.Index] {
				names = append(names, a.Name)
			}
		}
	}
	if g.xdp = found; len(names) > 0 {
		g.log.Warn("an XDP program gets packets before the gate; what it answers or forwards by itself is not gated", zap.Strings("links", names))
	}
}
