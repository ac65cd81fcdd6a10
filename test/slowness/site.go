package main

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
)

const (
	probeInterval = 20 * time.Millisecond
	startTimeout  = 2 * time.Minute
	restartPause  = 3 * time.Second // after the restart of one host's daemon
)

// machine is a host with resources of its own. The daemon's program and data are on its drive.
type machine struct {
	*lab.Host
	lab       *lab.Lab
	drive     *lab.Drive
	resources *lab.Cgroup // of the whole host; it has the next two
	unit      *lab.Cgroup // of the daemon
	neighbour *lab.Cgroup // of another program
}

// site is a lab in which one system runs.
type site struct {
	*lab.Stage
	system   system
	detect   time.Duration
	machines []*machine
	holder   *machine // before the event
	paused   *machine // by the last planned move; else nil
}

// start starts the system, and waits until it is healthy and one host answers.
func (s *site) start(ctx context.Context, image lab.DriveImage, probeEvery time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for _, h := range s.Hosts {
		m, err := s.equip(h, image)
		if err != nil {
			return err
		}
		s.machines = append(s.machines, m)
	}
	if err := s.system.start(ctx, s); err != nil {
		return err
	}
	var err error
	if s.Prober, err = s.StartProberFor(s.Floating, probeEvery); err != nil {
		return err
	}
	return s.awaitHolder(ctx, time.Second+s.detect, nil)
}

// awaitHolder waits until one wanted host alone has answered for the time steady, and notes it as the holder.
func (s *site) awaitHolder(ctx context.Context, steady time.Duration, wanted func(*lab.Host) bool) error {
	holder, err := s.Prober.Settled(ctx, steady, wanted)
	if err != nil {
		return err
	}
	s.holder = s.machines[slices.Index(s.Hosts, holder)]
	return nil
}

func (s *site) equip(h *lab.Host, image lab.DriveImage) (_ *machine, err error) {
	m := &machine{Host: h, lab: s.Lab}
	if m.drive, err = h.InstallDrive(image); err != nil {
		return nil, err
	}
	if m.resources, err = s.NewCgroup(h.Name); err != nil {
		return nil, err
	}
	if m.unit, err = m.resources.Child("unit", s.system.cpuWeight()); err != nil {
		return nil, err
	}
	m.neighbour, err = m.resources.Child("neighbour", lab.DefaultWeight)
	return m, err
}

// standbys returns the machines other than the holder, the highest priority first.
func (s *site) standbys() []*machine {
	return slices.DeleteFunc(slices.Clone(s.machines), func(m *machine) bool { return m == s.holder })
}

// chosen returns the machines that are to have a condition.
func (s *site) chosen(v victims) []*machine {
	switch v {
	case onHolder:
		return []*machine{s.holder}
	case onStandby:
		return s.standbys()[:1]
	case onStandbys:
		return s.standbys()
	default:
		return s.machines
	}
}

// cause makes an event happen, and returns what the operator was told, if anything went wrong.
func (s *site) cause(ctx context.Context, e event) (said string, err error) {
	switch e {
	case command, switchover:
		return s.system.perform(ctx, s, e)
	case crash:
		return "", s.Halt(s.holder.Host)
	case shutdown:
		standbys := s.standbys()
		return complaint(s.Daemons[standbys[len(standbys)-1].Host].Stop()), nil
	case restarts:
		for _, m := range s.standbys() {
			said = cmp.Or(said, complaint(s.Daemons[m.Host].Restart()))
			lab.Pause(ctx, restartPause)
		}
		return said, nil
	default:
		return "", nil
	}
}

// complaint returns the first line of an error that the operator gets, or "" for nil.
func complaint(err error) string {
	if err == nil {
		return ""
	}
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}
