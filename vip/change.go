package vip

import (
	"errors"
	"fmt"
	"slices"

	"github.com/vishvananda/netlink"
)

// Change makes the gate guard the addresses of cfg instead of its present ones, while the deadline
// goes on: no packet of an address that stays is lost. Each link has programs of the gate at any
// time. First take the addresses off that cfg lacks, since nothing guards them after Change. Bind
// new addresses only after Change has succeeded. cfg.Instance, and cfg.Relay except Valid, must be as they were.
//
// Change does not test the programs, as Arm does: call [Try] before. After an error the gate guards
// what it guarded before; if even that fails, [Gate.Check] says so.
func (g *Gate) Change(cfg Config) error {
	next, err := loadTwins(cfg, g.table.FD())
	if err != nil {
		closeTwins(next)
		return fmt.Errorf("change the gate: %w", explainBPF(err))
	}
	before, twins := g.cfg, g.twins
	if err := g.exchange(cfg, next); err != nil {
		err = errors.Join(err, g.exchange(before, twins))
		closeTwins(next)
		return fmt.Errorf("change the gate: %w", err)
	}
	closeTwins(twins)
	if g.relay != nil {
		g.relay.change(cfg)
	}
	return nil
}

// exchange attaches twins to all links, and then removes the gate's other programs.
func (g *Gate) exchange(cfg Config, twins [2]twin) error {
	g.cfg, g.twins, g.gated = cfg, twins, make(map[int]bool)
	if !g.tcx {
		return g.Check() // replaces the filters one by one
	}
	filters, err := filtersOf(cfg.Instance)
	if err != nil {
		return err
	}
	return g.replace(slices.DeleteFunc(filters, func(f *netlink.BpfFilter) bool {
		return slices.ContainsFunc(twins[:], func(t twin) bool { return slices.Contains(t.ids[:], programOf(f)) })
	}))
}
