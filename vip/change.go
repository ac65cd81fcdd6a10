package vip

import (
	"errors"
	"fmt"
	"slices"

	"github.com/vishvananda/netlink"
)

// This file changes the VIPs of a running gate in a reload. They are constants in its programs, so new programs are
// loaded. Those read the same deadline as the old ones, and are attached before the old ones are removed.

// Change makes the gate guard the VIPs of cfg instead of its current ones. The
// deadline stays in effect, every interface has gate programs at all times, and
// no packet is lost for a VIP that stays. Unbind the VIPs that cfg lacks first,
// since nothing guards them afterwards, and bind new ones only after Change has
// succeeded. cfg.Instance and cfg.Relay, except for Valid, must not change.
//
// Unlike Arm, Change does not test the programs, so call [Try] first. After an
// error, the gate guards what it did before; if even that fails, [Gate.Check]
// reports it.
func (g *Gate) Change(cfg Config) error {
	// An adopted gate has no programs of its own, to which a failed change could return.
	if g.adopted {
		if err := g.replaceAdopted(); err != nil {
			return err
		}
	}
	// The new programs are loaded before anything is attached, so that a refusal of the kernel changes nothing.
	next, err := loadPairs(cfg, g.table.FD())
	if err != nil {
		closePairs(next)
		return fmt.Errorf("change the gate: %w", explainBPF(err))
	}
	before := g.cfg
	twins := g.pairs
	if err := g.exchange(cfg, next); err != nil {
		err = errors.Join(err, g.exchange(before, twins))
		closePairs(next)
		return fmt.Errorf("change the gate: %w", err)
	}
	closePairs(twins)
	// The relay follows the gate, since a change that has failed must leave the relay as it was.
	if g.relay != nil {
		g.relay.change(cfg)
	}
	return nil
}

// exchange attaches the new program pairs to all interfaces, and then removes
// the gate's other programs.
func (g *Gate) exchange(cfg Config, twins [2]programPair) error {
	g.cfg = cfg
	g.pairs = twins
	g.gated = make(map[int]bool)
	if !g.tcx {
		return g.Check() // replaces the filters one by one
	}
	filters, err := filtersOf(cfg.Instance)
	if err != nil {
		return err
	}
	return g.replace(slices.DeleteFunc(filters, func(f *netlink.BpfFilter) bool {
		return slices.ContainsFunc(twins[:], func(t programPair) bool { return slices.Contains(t.ids[:], programOf(f)) })
	}))
}
