package doctor

import (
	"context"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/store"
)

// This file has the one table of warnings about a valid configuration and the host that is to run it.
//
// `vipd check FILE` runs the rows that need only the file. `vipd check`, `vipd init`, `vipd join`, `vipd cutover` and
// `vipd doctor` run all, so a new row reaches every command. Doctor adds what it measures in the running cluster.

// access is what an inspection must be able to look at. Each includes those before it.
type access int

const (
	fileAccess access = iota // the configuration, which may be for another host
	hostAccess               // the host that it is for
)

// An inspection looks for one kind of problem. It changes nothing.
type inspection struct {
	Name   string // of the check under which `vipd doctor` reports it; rows may share one
	Needs  access
	Effect string // what such a problem leads to
	Run    func(context.Context, Subject) []diag.Diagnostic
}

// inspections returns the table, in the order of the output.
func inspections() []inspection {
	return []inspection{
		{"configuration", hostAccess, "two hosts may vote as one member", machineID},
		{"configuration", hostAccess, "the holder may lose its peers, and with them the VIP", widePrefixes},
		{"services", hostAccess, "a switchover or a reboot may not be clean", unitWarnings},
		{"monitoring", hostAccess, "problems on this host raise no specific alert", adminPort},
		{"witness", hostAccess, storeEffect, witness},
		{"other programs", hostAccess, "the script was written for keepalived, and no longer does what it is meant to", scripts},
		{"configuration", fileAccess, "a failover may not be safe, or may not happen", inEachGroup(settings)},
		{"configuration", fileAccess, "systemd may kill vipd before the service has stopped", inEachGroup(stopTimeout)},
		{"configuration", fileAccess, "clients may be sent to a host that does not hold", inEachGroup(probePort)},
		{"configuration", fileAccess, "a slow start or stop would end in a reset", watchdogs},
	}
}

// Subject is what is inspected.
type Subject struct {
	Config *config.Config
	Has    access // what can be looked at; the fields below are required for the host

	Files    fs.FS          // the host's file system, from its root
	Witness  config.Witness // a running cluster may have another witness and detect than the file
	Detect   time.Duration
	TryStore func(context.Context, config.Witness) (store.Speed, error)
}

// OfFile returns the subject for a configuration that may be for another host.
func OfFile(cfg *config.Config) Subject { return Subject{Config: cfg, Has: fileAccess} }

// OfHost returns the subject for the configuration of this host. The warnings about mount units, secrets and fence
// agents appear only if [config.Config.CheckHost] has run.
func OfHost(cfg *config.Config) Subject {
	return Subject{
		Config: cfg, Has: hostAccess, Files: os.DirFS("/"), Witness: cfg.Witness, Detect: cfg.Detect, TryStore: openAndTry,
	}
}

// Inspect runs the inspections for which s has what they need.
func (s Subject) Inspect(ctx context.Context) (found []diag.Diagnostic) {
	for _, i := range inspections() {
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

// withInspections returns c, followed by the rows of its name in the table that `vipd check` runs too.
func withInspections(c check) check {
	return check{c.name, func(ctx context.Context, h *Host) ([]Finding, error) {
		found, err := c.run(ctx, h)
		return append(found, h.inspect(ctx, c.name)...), err
	}}
}

// inspect runs the inspections of a name. It leaves out what the check "daemon" reports from the status.
func (h *Host) inspect(ctx context.Context, name string) (found []Finding) {
	subject := OfHost(h.cfg)
	subject.Files = h.files
	subject.Witness = h.witness()
	subject.Detect = h.detect()
	subject.TryStore = h.tryStore
	reported := h.status.AllDiagnostics()
	for _, i := range inspections() {
		if i.Name != name {
			continue
		}
		for _, d := range i.Run(ctx, subject) {
			isSame := func(r diag.Diagnostic) bool { return r.Code == d.Code && r.Subject == d.Subject }
			if !slices.ContainsFunc(reported, isSame) {
				found = append(found, Finding{Code: d.Code, What: d.Text, Why: i.Effect, Remedy: d.Hint})
			}
		}
	}
	return found
}
