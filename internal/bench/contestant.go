package main

import (
	"context"
	"fmt"
	"time"

	"github.com/vipd/vipd/internal/lab"
)

// contestant is one of the compared systems. Its functions run the system as its users do.
type contestant struct {
	name     string        // of the column
	detail   string        // under the name
	detect   time.Duration // the configured time to detect a failure, for the ratios; 0 if the system has no such setting
	runs     int           // the number of trials of each fault, and of each planned move under load
	seldom   int           // the number of trials of each seldom fault
	faults   int           // the number of random faults
	calm     time.Duration // how long a single host must have answered alone before the next fault
	patience time.Duration // how long another host may take to answer
	only     []string      // the scenarios for this contestant; nil means all
	probe    int           // the port that the health probe of a load balancer asks
	relays   bool          // the load balancer sends to all hosts
	ready    bool          // the service runs on all hosts all the time

	install  func(h *lab.Host) (scripts, error) // runs before start
	start    func(h *lab.Host, index int, s scripts) (*lab.Daemon, error)
	form     func(ctx context.Context, l *lab.Lab) error                 // runs after all hosts have started
	whole    func(ctx context.Context, l *lab.Lab) (*lab.Host, error)    // waits for the normal state, and returns the holder
	transfer func(ctx context.Context, l *lab.Lab, from *lab.Host) error // moves the address as planned; nil if the system has no such command
	revive   func(d *lab.Daemon) error                                   // does what follows the death of the daemon
}

// scripts are the paths of the scripts that the daemons call; "" for none.
type scripts struct{ check, notify, prepare string }

// onlyCheck installs only the check script, for measurements with the prober alone.
func onlyCheck(h *lab.Host) (s scripts, err error) {
	s.check, err = h.InstallCheck()
	return s, err
}

// vipd returns vipd with a configuration, which says at least detect.
func vipd(s settings, cfg lab.VipdConfig) contestant {
	detect := cfg.Detect
	return contestant{
		name: "vipd", detail: fmt.Sprintf("detect %d ms", detect.Milliseconds()), detect: detect,
		runs: s.runs, seldom: s.seldomRuns, faults: s.faults,
		calm: 2 * detect, patience: max(10*detect, 5*time.Second),
		install: onlyCheck,
		start: func(h *lab.Host, _ int, on scripts) (*lab.Daemon, error) {
			cfg := cfg
			cfg.Binary, cfg.Check, cfg.Notify, cfg.Prepare = s.vipd, on.check, on.notify, on.prepare
			return h.StartVipd(cfg)
		},
		form:  func(ctx context.Context, l *lab.Lab) error { return l.FormCluster(ctx) },
		whole: func(ctx context.Context, l *lab.Lab) (*lab.Host, error) { return l.Agreed(ctx) },
		transfer: func(ctx context.Context, _ *lab.Lab, from *lab.Host) error {
			return command(ctx, from, "transfer")
		},
		revive: func(*lab.Daemon) error { return nil }, // the unit of vipd has Restart=always
	}
}

// keepalived returns keepalived with priorities around 100, which are so far apart. So the first
// host takes the address back whenever it can.
func keepalived(s settings, detail string, advertInt time.Duration, apart int) contestant {
	period := max(advertInt, 100*time.Millisecond)
	if advertInt == 0 {
		period = time.Second
	}
	return contestant{
		name: "keepalived 2.2.7", detail: detail,
		runs: s.peerRuns, seldom: min(s.peerRuns, s.seldomRuns), faults: s.peerFaults,
		calm: 500 * time.Millisecond, patience: max(6*period, 4*time.Second),
		install: onlyCheck,
		start: func(h *lab.Host, index int, on scripts) (*lab.Daemon, error) {
			return h.StartKeepalived(lab.KeepalivedConfig{Priority: 100 + apart*(1-index), AdvertInt: advertInt, Check: on.check, Notify: on.notify})
		},
		form:   func(context.Context, *lab.Lab) error { return nil },
		whole:  func(_ context.Context, l *lab.Lab) (*lab.Host, error) { return l.Hosts[0], nil },
		revive: func(d *lab.Daemon) error { return d.Restart() }, // the unit of keepalived has no Restart=, so an operator must restart the daemon
	}
}

// meets returns the number of trials of a scenario.
func (c contestant) meets(s scenario) int {
	if s.seldom {
		return c.seldom
	}
	return c.runs
}
