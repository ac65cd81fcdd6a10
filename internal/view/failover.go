package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/hint"
)

// This file words how far a ready failover is proven, and what it would wait for.

// FailoverNotes returns the sentences that qualify "ready" for one group.
func (v View) FailoverNotes() (notes []string) {
	s := v.Status
	if !isReady(s) {
		return nil
	}
	if run := s.Failover.LastRun; run != nil {
		notes = append(notes, v.lastRun(s, *run)+trial(s, *run))
	}
	return slices.Concat(notes, untested(s), waits(s))
}

// GroupFailoverNotes is [View.FailoverNotes] for all groups. Those with the same sentence share a line.
func (v View) GroupFailoverNotes() []string {
	var runs, ports, delays sentences
	for _, part := range v.Status.Parts() {
		if !isReady(part) {
			continue
		}
		if run := part.Failover.LastRun; run != nil {
			runs.add(v.lastRun(part, *run), trial(part, *run), part.GroupName())
		}
		for _, note := range untested(part) {
			ports.add(note, "", part.GroupName())
		}
		for _, wait := range waits(part) {
			delays.add(wait, "", part.GroupName())
		}
	}
	return slices.Concat(runs.lines(), ports.lines(), delays.lines())
}

func isReady(s control.Status) bool {
	return s.Failover != nil && s.Failover.State == control.FailoverReady && s.Holder != nil
}

// lastRun says when the successor of a group last served.
func (v View) lastRun(s control.Status, run control.LastRun) string {
	successor := short(s.Failover.Successor)
	past := "held the VIP"
	perfect := past
	if len(s.Services) > 0 || s.Hooks.Configured {
		past = "ran the service"
		perfect = "run the service"
	}
	switch {
	case run.Never:
		return fmt.Sprintf("%s has never %s in this cluster", successor, perfect)
	case run.Ended.IsZero():
		since := display.Clock(run.NotSince, v.Now)
		return fmt.Sprintf("%s has not %s since %s, when the record begins", successor, perfect, since)
	}
	return fmt.Sprintf("%s last %s at %s", successor, past, display.Clock(run.Ended, v.Now))
}

// trial continues that sentence with the command that tries a successor of which no run is known.
func trial(s control.Status, run control.LastRun) string {
	if !run.Ended.IsZero() {
		return ""
	}
	command := "vipd transfer " + hint.Quote(s.Failover.Successor)
	if s.Group != "" {
		command += " -g " + s.Group
	}
	if s.Instance != "" && s.Instance != "vipd" {
		command += " --config /etc/vipd/" + s.Instance + ".yaml"
	}
	return "; `" + command + "` tries it"
}

// untested has a sentence if the hosts cannot test the service's port on each other.
func untested(s control.Status) []string {
	if s.Failover.NoPort {
		return []string{"no TCP port of the service is known, so only the VIP is tested"}
	}
	if s.Failover.UntestedPort == 0 {
		return nil
	}
	return []string{fmt.Sprintf("port %d is untested: a firewall does not admit the other hosts", s.Failover.UntestedPort)}
}

// waits has a sentence for each wait of a group's failover.
func waits(s control.Status) (all []string) {
	holder := short(s.Holder.Name)
	successor := short(s.Failover.Successor)
	for _, w := range s.Failover.Waits {
		span := fmt.Sprintf("%.0f s", w.Time.Duration().Seconds())
		switch w.Cause {
		case control.WaitFenceTurn:
			all = append(all, fmt.Sprintf("if %s hangs, %s waits %s for its turn to fence it", holder, successor, span))
		case control.WaitWatchdog:
			all = append(all, fmt.Sprintf("if %s falls silent, %s waits %s for its watchdog", holder, successor, span))
		case control.WaitStop:
			all = append(all, fmt.Sprintf("if %s hands over, %s waits for the service to stop, which last took %s",
				holder, successor, span))
		default: // from a later release
			all = append(all, fmt.Sprintf("%s may wait %s (%s)", successor, span, w.Cause))
		}
	}
	return all
}

// sentence is a note, and the groups to which it applies.
type sentence struct {
	text   string
	advice string // for the first of the groups
	groups []string
}

// sentences keeps the order of their first appearance.
type sentences []sentence

func (all *sentences) add(text, advice, group string) {
	if i := slices.IndexFunc(*all, func(s sentence) bool { return s.text == text }); i >= 0 {
		(*all)[i].groups = append((*all)[i].groups, group)
		return
	}
	*all = append(*all, sentence{text, advice, []string{group}})
}

func (all *sentences) lines() (lines []string) {
	for _, s := range *all {
		lines = append(lines, strings.Join(s.groups, ", ")+": "+s.text+s.advice)
	}
	return lines
}
