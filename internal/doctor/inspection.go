package doctor

import (
	"context"
	"io/fs"
	"os"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/store"
)

// This file has the one table of warnings about a valid configuration and the host that is to run it.
//
// `vipd check FILE` runs the rows that need only the file. `vipd check`, `vipd init`, `vipd join`, `vipd cutover` and
// `vipd doctor` run all, so a new row reaches every command. Doctor adds what it measures in the running cluster.

// InspectionNeed is what an inspection must be able to look at. Each includes those before it.
type InspectionNeed int

// The needs.
const (
	InspectedFile InspectionNeed = iota // the configuration, which may be for another host
	InspectedHost                       // the host that it is for
)

// An Inspection looks for one kind of problem. It changes nothing.
type Inspection struct {
	Name   string // of the check under which `vipd doctor` reports it; rows may share one
	Needs  InspectionNeed
	Effect string // what such a problem leads to
	Run    func(context.Context, Subject) []diag.Diagnostic
}

// Inspections returns the table, in the order of the output.
func Inspections() []Inspection {
	return []Inspection{
		{"configuration", InspectedHost, "two hosts may vote as one member", machineID},
		{"configuration", InspectedHost, "the holder may lose its peers, and with them the VIP", widePrefixes},
		{"services", InspectedHost, "a switchover or a reboot may not be clean", units},
		{"monitoring", InspectedHost, "problems on this host raise no specific alert", adminPort},
		{"witness", InspectedHost, StoreEffect, witness},
		{"other programs", InspectedHost, "the script was written for keepalived, and no longer does what it is meant to", scripts},
		{"configuration", InspectedFile, "a failover may not be safe, or may not happen", inEachGroup(settings)},
		{"configuration", InspectedFile, "systemd may kill vipd before the service has stopped", inEachGroup(stopTimeout)},
		{"configuration", InspectedFile, "clients may be sent to a host that does not hold", inEachGroup(probePort)},
		{"configuration", InspectedFile, "a slow start or stop would end in a reset", watchdogs},
	}
}

// Subject is what is inspected.
type Subject struct {
	Config *config.Config
	Has    InspectionNeed // what can be looked at; the fields below are required for Host

	Files    fs.FS          // the host's file system, from its root
	Witness  config.Witness // a running cluster may have another witness and detect than the file
	Detect   time.Duration
	TryStore func(context.Context, config.Witness) (store.Speed, error)
}

// OfFile returns the subject for a configuration that may be for another host.
func OfFile(cfg *config.Config) Subject { return Subject{Config: cfg, Has: InspectedFile} }

// OfHost returns the subject for the configuration of this host. The warnings about mount units, secrets and fence
// agents appear only if [config.Config.CheckHost] has run.
func OfHost(cfg *config.Config) Subject {
	return Subject{
		Config: cfg, Has: InspectedHost, Files: os.DirFS("/"), Witness: cfg.Witness, Detect: cfg.Detect, TryStore: OpenAndTry,
	}
}

// Inspect runs the inspections for which s has what they need.
func (s Subject) Inspect(ctx context.Context) (found []diag.Diagnostic) {
	for _, i := range Inspections() {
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
