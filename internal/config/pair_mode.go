package config

import (
	"errors"
	"fmt"
	"slices"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip"
)

// CheckPair returns the first setting of file that contradicts a mode, with its place and a hint, or nil.
func CheckPair(mode pair.Mode, file *Config) error {
	err := file.CheckPair(string(mode))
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
