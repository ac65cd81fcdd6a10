package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// defaultDetect is vipd's default.
const defaultDetect = 500 * time.Millisecond

// cluster is the number of hosts. Two are a pair in the mode available, which promises what keepalived does.
type cluster string

const (
	three cluster = "three"
	pair  cluster = "pair"
)

// victims are the hosts that have the condition.
type victims string

const (
	onHolder   victims = "holder"
	onStandby  victims = "standby" // the one that would take over
	onStandbys victims = "standbys"
	onAll      victims = "all"
)

// event is what happens while the condition lasts.
type event string

const (
	none       event = "none"
	command    event = "command"    // one that should move nothing
	switchover event = "switchover" // by the operator
	crash      event = "crash"      // of the holder
	shutdown   event = "shutdown"   // of the standby that would take over last
	restarts   event = "restarts"   // of the standbys' daemons in turn, when a snapshot is due
)

func clusters() []cluster   { return []cluster{three, pair} }
func allVictims() []victims { return []victims{onHolder, onStandby, onStandbys, onAll} }
func events() []event       { return []event{none, command, switchover, crash, shutdown, restarts} }

// cell is one comparison.
type cell struct {
	cluster   cluster
	condition condition
	victims   victims
	event     event
	detect    time.Duration
}

// cells returns the table. The condition changes fastest, so that few cells at a time have one that uses much CPU time.
func cells(detect time.Duration) (all []cell) {
	for _, cl := range clusters() {
		for _, e := range events() {
			for _, v := range allVictims() {
				for _, c := range conditions() {
					all = append(all, cell{cl, c, v, e, cmp.Or(detect, c.detect, defaultDetect)})
				}
			}
		}
	}
	all = slices.DeleteFunc(all, func(c cell) bool { return !c.isInTable() })
	return append(all, moveCells(detect)...)
}

// isInTable leaves out the combinations that would show nothing new.
func (c cell) isInTable() bool {
	switch {
	case c.event == restarts: // a daemon cannot start on the other disks with errors
		return c.condition.disk == full && c.victims == onAll
	case c.condition.disk == failed && c.event == crash && !c.canElect(): // the failover would wait for a reboot
		return false
	case c.condition.hasErrors(): // only a write meets an error
		return c.event != none && c.victims != onStandbys
	case c.victims == onStandby: // vipd must pass this host over
		return c.condition.disk == stalled && c.cluster == three && c.event != none
	default:
		return c.event != shutdown
	}
}

func (c cell) name() string {
	return strings.Join([]string{string(c.cluster), c.condition.name, string(c.victims), string(c.event)}, "/")
}

// leadTime is how long the condition lasts before the event.
func (c cell) leadTime() time.Duration { return time.Second + c.detect }

// eventTime is how long the condition lasts after the event has begun: long enough for the slowest move that is allowed,
// and for a second outage after it.
func (c cell) eventTime() time.Duration {
	watch := 5 * time.Second
	if c.condition.hasErrors() || c.victims == onStandby {
		watch = 8 * time.Second // vipd may give a write 4 s before it acts
	}
	switch c.event {
	case crash:
		return watch + 2*c.detect + c.moveAllowance()
	case switchover: // its preparation has slow steps too, while the holder still serves
		return watch + 2*c.detect + 2*c.moveAllowance()
	case restarts:
		return watch + 2*c.detect + 2*restartPause
	default:
		return watch + 2*c.detect
	}
}

// recoveryTime is how long the client watches after the condition has ended.
func (c cell) recoveryTime() time.Duration { return 2*time.Second + 2*c.detect }

// observe takes a healthy site through the condition and the event.
func (c cell) observe(ctx context.Context, s *site) (experience, error) {
	began := s.Prober.Now()
	var repairs []func() error
	for _, m := range s.chosen(c.victims) {
		repair, err := c.condition.begin(ctx, m)
		if err != nil {
			return experience{}, fmt.Errorf("begin the condition on %s: %w", m.Name, err)
		}
		repairs = append(repairs, repair)
	}
	lab.Pause(ctx, c.leadTime())
	if c.event == restarts {
		if err := s.system.makeSnapshotDue(ctx, s.holder); err != nil {
			return experience{}, err
		}
	}

	// A command may wait as long as the condition lasts, or fail. The client is to judge, so its answer is only noted.
	commanding, cancel := context.WithTimeout(ctx, c.eventTime()+c.recoveryTime())
	defer cancel()
	happened := s.Prober.Now()
	var said string
	var err error
	var operator sync.WaitGroup
	operator.Go(func() { said, err = c.operate(commanding, s) })
	lab.Pause(ctx, c.eventTime())

	repaired := s.Prober.Now()
	var repairErr error
	for _, repair := range repairs {
		repairErr = errors.Join(repairErr, repair())
	}
	lab.Pause(ctx, c.recoveryTime())
	ended := s.Prober.Now()
	operator.Wait()
	lab.Pause(ctx, lastAnswers)

	seen := experienceOf(s.Prober.Timeline(began).Between(began, ended), s.holder.Name, happened, repaired)
	seen.said = said
	return seen, errors.Join(err, repairErr, s.Prober.Stop())
}

// commandInterval is the time between two commands on disks with errors.
const commandInterval = 2 * time.Second

// operate causes the event. On disks with errors it repeats a command, since the first error may not be the one that harms.
func (c cell) operate(ctx context.Context, s *site) (said string, err error) {
	last := time.Now().Add(c.eventTime() - commandInterval)
	for {
		said, err = s.cause(ctx, c.event)
		repeats := c.event == command && c.condition.hasErrors() && time.Now().Before(last)
		if err != nil || !repeats || ctx.Err() != nil {
			return said, err
		}
		lab.Pause(ctx, commandInterval)
	}
}

// lastAnswers is the time that the prober gets for reading the answers to its last probes.
const lastAnswers = 300 * time.Millisecond
