package doctor

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostfacts"
	"github.com/vipd/vipd/internal/store"
)

// This file has the one table of warnings about a valid configuration and the host that is to run it.
//
// `vipd check FILE` runs the rows that need only the file. `vipd check`, `vipd init`, `vipd join`, `vipd cutover` and
// `vipd doctor` run all, so a new row reaches every command. Doctor adds what it measures in the running cluster.
// A problem that can cost clients service belongs into [hostfacts.Facts], whose rows reach the status too.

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
	all := []inspection{
		{"configuration", hostAccess, "two hosts may vote as one member", machineID},
		{"services", hostAccess, "a switchover or a reboot may not be clean", unitWarnings},
		{"witness", hostAccess, storeEffect, witness},
		{"configuration", fileAccess, "a failover may not be safe, or may not happen", inEachGroup(settings)},
		{"configuration", fileAccess, "systemd may kill vipd before the service has stopped", inEachGroup(stopTimeout)},
		{"configuration", fileAccess, "clients may be sent to a host that does not hold", inEachGroup(probePort)},
		{"configuration", fileAccess, "a slow start or stop would end in a reset", watchdogs},
	}
	for _, fact := range hostfacts.Facts() {
		all = append(all, inspection{fact.Check, hostAccess, fact.Why, ofFact(fact.Find)})
	}
	return all
}

// Subject is what is inspected.
type Subject struct {
	Config *config.Config
	Has    access // what can be looked at; the fields below are required for the host

	Host     hostfacts.Machine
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
		Config: cfg, Has: hostAccess, Host: hostfacts.Of(cfg, os.DirFS("/")), Witness: cfg.Witness, Detect: cfg.Detect, TryStore: openAndTry,
	}
}

// Inspect runs the inspections for which s has what they need. It leaves the advice without a code to doctor.
func (s Subject) Inspect(ctx context.Context) (found []diag.Diagnostic) {
	for _, i := range inspections() {
		if i.Needs <= s.Has {
			found = append(found, i.Run(ctx, s)...)
		}
	}
	return slices.DeleteFunc(found, func(d diag.Diagnostic) bool { return d.Code == "" })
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

// inspect runs the inspections of a name.
func (h *Host) inspect(ctx context.Context, name string) (found []Finding) {
	subject := OfHost(h.cfg)
	subject.Host = h.facts()
	subject.Witness = h.witness()
	subject.Detect = h.detect()
	subject.TryStore = h.tryStore
	for _, i := range inspections() {
		if i.Name != name {
			continue
		}
		for _, d := range i.Run(ctx, subject) {
			found = append(found, findingOf(d, i.Effect))
		}
	}
	return found
}
