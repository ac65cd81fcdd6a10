package lab

import (
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"
)

// Stage is a lab with a daemon on each host, and a prober that sees which hosts answer.
type Stage struct {
	*Lab
	Prober  *Prober
	Daemons map[*Host]*Daemon
}

// NewStage returns the stage of a lab, still without daemons and prober.
func NewStage(l *Lab) *Stage { return &Stage{Lab: l, Daemons: make(map[*Host]*Daemon)} }

// OpenStage makes a lab with a prober, and calls build for the rest. If build succeeds, the caller
// closes the stage. If build fails, OpenStage closes the stage.
func OpenStage(cfg Config, build func(*Stage) error) error {
	l, err := New(cfg)
	if err != nil {
		return err
	}
	s := NewStage(l)
	if s.Prober, err = l.StartProber(); err == nil {
		err = build(s)
	}
	if err != nil {
		return errors.Join(err, l.Close())
	}
	return nil
}

// StartAll starts the daemon of each host.
func (s *Stage) StartAll(start func(*Host) (*Daemon, error)) error {
	for _, h := range s.Hosts {
		d, err := start(h)
		if err != nil {
			return err
		}
		s.Daemons[h] = d
	}
	return nil
}

// Halt is [Host.Crash], and also freezes the daemon, since a dead host uses no CPU time.
func (s *Stage) Halt(h *Host) error { return errors.Join(h.Crash(), s.Daemons[h].Signal(unix.SIGSTOP)) }

// Logs returns the end of the log of each daemon that has started, at most so many bytes of each.
func (s *Stage) Logs(most int) string {
	var text strings.Builder
	for _, h := range s.Hosts {
		if d := s.Daemons[h]; d != nil {
			log := d.Log()
			fmt.Fprintf(&text, "--- %s\n%s\n", h, log[max(0, len(log)-most):])
		}
	}
	return text.String()
}
