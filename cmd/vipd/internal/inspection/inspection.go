// Package inspection has the one table of warnings about a valid configuration and the host that is to run it.
//
// `vipd check FILE` runs the rows that need only the file. `vipd check`, `vipd init`, `vipd join`, `vipd cutover` and
// `vipd doctor` run all, so a new row reaches every command. Doctor adds what it measures in the running cluster.
package inspection

import (
	"context"
	"io/fs"
	"os"
	"time"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/store"
)

// Need is what an inspection must be able to look at. Each includes those before it.
type Need int

// The needs.
const (
	File Need = iota // the configuration, which may be for another host
	Host             // the host that it is for
)

// An Inspection looks for one kind of problem. It changes nothing.
type Inspection struct {
	Name   string // of the check under which `vipd doctor` reports it; rows may share one
	Needs  Need
	Effect string // what such a problem leads to
	Run    func(context.Context, Subject) []diag.Diagnostic
}

// All returns the table, in the order of the output.
func All() []Inspection {
	return []Inspection{
		{"configuration", Host, "two hosts may vote as one member", machineID},
		{"configuration", Host, "the holder may lose its peers, and with them the VIP", widePrefixes},
		{"services", Host, "a switchover or a reboot may not be clean", units},
		{"monitoring", Host, "problems on this host raise no specific alert", adminPort},
		{"witness", Host, StoreEffect, witness},
		{"other programs", Host, "the script was written for keepalived, and no longer does what it is meant to", scripts},
		{"configuration", File, "a failover may not be safe, or may not happen", inEachGroup(settings)},
		{"configuration", File, "systemd may kill vipd before the service has stopped", inEachGroup(stopTimeout)},
		{"configuration", File, "clients may be sent to a host that does not hold", inEachGroup(probePort)},
		{"configuration", File, "a slow start or stop would end in a reset", watchdogs},
	}
}

// Subject is what is inspected.
type Subject struct {
	Config *config.Config
	Has    Need // what can be looked at; the fields below are required for Host

	Files    fs.FS          // the host's file system, from its root
	Witness  config.Witness // a running cluster may have another witness and detect than the file
	Detect   time.Duration
	TryStore func(context.Context, config.Witness) (store.Speed, error)
}

// OfFile returns the subject for a configuration that may be for another host.
func OfFile(cfg *config.Config) Subject { return Subject{Config: cfg, Has: File} }

// OfHost returns the subject for the configuration of this host. The warnings about mount units, secrets and fence
// agents appear only if [config.Config.CheckHost] has run.
func OfHost(cfg *config.Config) Subject {
	return Subject{
		Config: cfg, Has: Host, Files: os.DirFS("/"), Witness: cfg.Witness, Detect: cfg.Detect, TryStore: OpenAndTry,
	}
}

// Inspect runs the inspections for which s has what they need.
func (s Subject) Inspect(ctx context.Context) (found []diag.Diagnostic) {
	for _, i := range All() {
		if i.Needs <= s.Has {
			found = append(found, i.Run(ctx, s)...)
		}
	}
	return found
}

func inEachGroup(inspect func(*config.Config) []diag.Diagnostic) func(context.Context, Subject) []diag.Diagnostic {
	return func(_ context.Context, s Subject) (found []diag.Diagnostic) {
		for _, group := range s.Config.All() {
			found = append(found, inspect(group)...)
		}
		return found
	}
}
