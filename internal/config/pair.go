package config

import (
	"errors"
	"fmt"
	"slices"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/vip"
)

// CheckPair returns an [*Errors] with the settings that contradict a mode of a pair, or nil. The modes are "confirm",
// "fence" and "available"; "" is no pair. [Load] checks the mode in witness.url.
func (c *Config) CheckPair(mode string) error {
	r := &reader{source: c.source}
	if len(r.lines) == 0 { // c was not read from a file
		r.source = newSource(c.File, nil)
	}
	if mode != "" && c.Node.Witness {
		r.refuse(c.places.witness, "a pair needs two hosts that can hold the VIP; with a witness, use three hosts and no pair",
			"a witness cannot be a host of a pair")
	}
	for _, group := range c.All() {
		switch pair.Mode(mode) {
		case pair.Fence:
			r.requireFenceAgent(group)
		case pair.Available:
			r.refuseExclusive(group)
		case pair.Confirm:
		}
	}
	return sortedErrors(r.problems)
}

// pairMode returns the mode that the URL names, or "".
func (w Witness) pairMode() string {
	if !pair.IsURL(w.URL) {
		return ""
	}
	mode, _ := pair.ParseURL(w.URL) // an unknown mode is refused when it is read
	return string(mode)
}

// requireFenceAgent rejects a group that could take over without having switched the other host off.
func (r *reader) requireFenceAgent(c *Config) {
	if c.HasVIP() && c.Hooks.Agent == nil {
		r.refuse(c.places.vip, "add fencing.agent and fencing.targets beside it, or choose the mode confirm",
			"has no fence agent, which a pair in the mode fence needs to switch the other host off")
	}
	if c.FenceProceeds {
		r.refuse(c.places.fenceFailure, "remove fence_failure",
			"proceeds after a failed fence, which a pair in the mode fence must never do")
	}
}

// refuseExclusive rejects all that says that a group's service must not run on two hosts.
func (r *reader) refuseExclusive(c *Config) {
	refuse := func(v value, what string) {
		r.refuse(v, "use a witness, or the mode confirm or fence: set it with `vipd pair`, and in witness.url if that names a mode",
			"%s, but in the mode available both hosts of a pair can hold at once", what)
	}
	for _, v := range []value{c.places.fencing.agent, c.places.fencing.watchdog, c.places.hooks["fence"]} {
		if v.node != nil {
			refuse(v, "fencing is for a service that must run only once")
		}
	}
	if c.VIPAfter != "" {
		refuse(c.places.vipAfter, "is for a service that must run only once")
	}
	for i, at := range c.places.services {
		if services.IsExclusive(false, "", c.Services[i:i+1]) {
			refuse(at, c.Services[i].Unit+" must be active on only one host")
		}
	}
	if len(r.problems) == 0 && services.IsExclusive(c.Fences(), c.VIPAfter, c.Services) { // without a file, there are no places
		refuse(c.places.vip, "the service must run only once")
	}
}

// PairMisfit returns the first problem of [Config.CheckPair] as one line with its place and a hint, or nil.
func (c *Config) PairMisfit(mode pair.Mode) error {
	err := c.CheckPair(string(mode))
	if all, ok := errors.AsType[*Errors](err); ok {
		p := all.Problems[0]
		return hint.New(fmt.Sprintf("%s:%d:%d: %s", p.File, p.Line, p.Column, p.Message), p.Hint)
	}
	return err
}

// IsUnchecked reports whether a group's file says that no probe can see another host answer for the VIPs.
func IsUnchecked(c *Config) bool {
	onLink := slices.ContainsFunc(c.VIP.Addresses, func(a vip.Address) bool { return a.Interface != "lo" })
	steered := c.Cloud != nil || c.Probe.Listen.IsValid()
	return !c.VIP.Announce || c.VIP.NoDuplicateCheck || !onLink || steered
}
