package lab

import "errors"

// Stage is a lab with a daemon on each host, and a prober that sees which hosts answer.
type Stage struct {
	*Lab
	Prober  *Prober
	Daemons map[*Host]*Daemon
}

// OpenStage makes a lab with a prober, and calls build for the rest. If build succeeds, the caller
// closes the stage. If build fails, OpenStage closes the stage.
func OpenStage(cfg Config, build func(*Stage) error) error {
	l, err := New(cfg)
	if err != nil {
		return err
	}
	s := &Stage{Lab: l, Daemons: make(map[*Host]*Daemon)}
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
