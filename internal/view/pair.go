package view

import (
	"fmt"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/display"
)

// Takeover says when a host of a pair takes over from a silent holder.
func Takeover(mode pair.Mode) string {
	switch mode {
	case pair.Confirm:
		return "after you run `vipd confirm-stopped`"
	case pair.Fence:
		return "after its fence agent has switched the holder off"
	case pair.Available:
		return "once the holder no longer answers for the VIP"
	}
	return "as a later release defines"
}

// promise says what a mode guarantees.
func promise(mode pair.Mode) string {
	switch mode {
	case pair.Confirm:
		return "one holder in a split"
	case pair.Fence:
		return "one holder in a split, and the service runs once"
	case pair.Available:
		return "both hosts can hold while the network between them is split"
	}
	return "its promise is unknown to this release"
}

// PairRule describes a mode in two lines.
func PairRule(mode pair.Mode) string {
	return fmt.Sprintf("a pair in the mode %s: %s\nif the holder falls silent, the other host takes over %s", mode, promise(mode), Takeover(mode))
}

// Pair names the mode of a pair with its promise, and counts the hosts. It is "" for any other cluster.
func (v View) Pair() string {
	c := v.Status.Cluster
	if c.Pair == nil {
		return ""
	}
	mode := pair.Mode(display.Plain(c.Pair.Mode))
	if !c.Paired() {
		return fmt.Sprintf("a pair in the mode %s, once a second host votes", mode)
	}
	return fmt.Sprintf("a pair in the mode %s: %s", mode, promise(mode))
}

// Choices lists the ways in which two hosts can fail over, the safest first.
const Choices = `  vipd witness add URL   a third vote in an object store: automatic, and one holder in a split
  vipd join --witness    the same on any small third machine: add --witness to the join command there
  vipd pair fence        automatic, once the holder is fenced: one holder in a split
  vipd pair confirm      after you run vipd confirm-stopped: one holder in a split
  vipd pair available    automatic, like VRRP: both hosts can hold while the network is split`
