package config

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/scriptrunner"
)

// metadataTimeout is how long an agent may take to describe itself, and how long its answer is remembered.
const metadataTimeout = 10 * time.Second

// descriptions remembers what the agents of one file have said, since groups share them, and since a daemon repeats a
// failing CheckHost every second.
type descriptions struct {
	mu      sync.Mutex // held while an agent runs
	byAgent map[string]description
}

type description struct {
	fence.Metadata
	err error
	at  time.Time
}

func (d *descriptions) of(device *fence.Device, route scriptrunner.Route) (fence.Metadata, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	known := d.byAgent[device.Agent]
	if time.Since(known.at) > metadataTimeout {
		known.Metadata, known.err = describeAgent(device, route)
		known.at = time.Now()
		if d.byAgent == nil {
			d.byAgent = make(map[string]description)
		}
		d.byAgent[device.Agent] = known
	}
	return known.Metadata, known.err
}

// describeAgent asks an agent for its metadata. It gets no parameters for that, and so reaches no device.
//
//nolint:contextcheck,nolintlint // silences the callers: CheckHost has no context, so this has a timeout
func describeAgent(device *fence.Device, route scriptrunner.Route) (fence.Metadata, error) {
	ctx, cancel := context.WithTimeoutCause(context.Background(), metadataTimeout, fmt.Errorf("it is still running after %v", metadataTimeout))
	defer cancel()
	out := program.Tail{Limit: 1 << 20}
	job := scriptrunner.Job{Command: program.Command{Argv: []string{device.Agent}}, Fence: &fence.Call{Device: device, Action: fence.Describe}, Read: out.Consume}
	err := new(program.Runner).Run(ctx, "", func(ctx context.Context) error { return route.Run(ctx, metadataTimeout, job) })
	text := out.End()
	if err != nil {
		return fence.Metadata{}, fmt.Errorf("%w: %s", err, quote(text[strings.LastIndexByte(text, '\n')+1:]))
	}
	return fence.ParseMetadata(text)
}

// checkFencing rejects an agent that cannot run, files that are not private, and parameters that do not fit the agent.
func (c *Config) checkFencing(h host, files permissionChecker) {
	d := c.Hooks.Agent
	at := c.places.fencing
	route := c.Hooks.Routes["fence"]
	if _, known := d.Targets[c.Node.Name]; !known {
		files.refuse(at.targets, "add "+c.Node.Name+"; each host needs a target under its node.name, except a witness", "this host, %s, has no target", c.Node.Name)
	}
	stored := files.paramsFiles(d, at)
	if stored == nil || !files.passes(func(own permissionChecker) { own.script(h, at.agent, []string{d.Agent}, route, value{}, "") }) {
		return
	}
	m, err := at.describe(d, route)
	if err != nil {
		files.refuse(at.agent, "`echo action=metadata | "+hint.Quote(d.Agent)+"` must print the description of a fence agent; for another program use hooks.fence",
			"%s gives no usable metadata: %v", quote(d.Agent), err)
		return
	}
	flaw := m.Flaw(d.Agent, allParams(d, stored))
	c.places.protection.found.update(func(f *findings) { f.flaw = flaw })
	files.checkFenceNames(m, d, at, stored)
	var limit time.Duration
	for _, target := range d.Targets {
		limit = max(limit, m.Limit(fence.Paced(d.Agent, paramsFor(d, target, stored))))
	}
	at.setLimit(limit)
}

// paramsFor returns all parameters for a target. Later ones prevail.
func paramsFor(d *fence.Device, target fence.Settings, stored map[string][]fence.Param) []fence.Param {
	return slices.Concat(d.Common.Params, stored[d.Common.File], target.Params, stored[target.File])
}

// allParams returns the parameters of all targets. stored may be nil.
func allParams(d *fence.Device, stored map[string][]fence.Param) (all []fence.Param) {
	for _, s := range settingsByTarget(d) {
		all = append(append(all, s.Params...), stored[s.File]...)
	}
	return all
}

// passes runs an examination, and reports whether it finds nothing, even if another has reported the same path.
func (c permissionChecker) passes(examine func(permissionChecker)) bool {
	own := c
	own.reader = &reader{source: c.source, prevents: c.prevents, group: c.group}
	own.reported = make(map[string]bool)
	examine(own)
	c.problems = append(c.problems, own.problems...)
	return len(own.problems) == 0
}

// settingsByTarget returns the settings of d by target, and the common ones under "".
func settingsByTarget(d *fence.Device) map[string]fence.Settings {
	all := map[string]fence.Settings{"": d.Common}
	maps.Copy(all, d.Targets)
	return all
}

// paramsFiles returns the content of the parameter files by path, or nil if one is rejected.
func (c permissionChecker) paramsFiles(d *fence.Device, at fencingPlaces) map[string][]fence.Param {
	stored := make(map[string][]fence.Param)
	settings := settingsByTarget(d)
	ok := true
	for _, host := range slices.Sorted(maps.Keys(settings)) {
		path := settings[host].File
		v := at.settings[host].file
		if _, seen := stored[path]; seen || path == "" {
			continue
		}
		content := make(chan []fence.Param, 1) // the examination may outlive this call
		stored[path] = nil
		if c.passes(func(own permissionChecker) {
			own.bounded(v, path, func(own permissionChecker) { content <- own.paramsFile(v, path) })
		}) {
			stored[path] = <-content
		} else {
			ok = false
		}
	}
	if !ok {
		return nil
	}
	return stored
}

func (c permissionChecker) paramsFile(v value, path string) []fence.Param {
	c.private(v, path)
	params, err := fence.ReadFile(path)
	if reported := errors.Is(err, os.ErrPermission) && len(c.problems) > 0; err != nil && !reported {
		c.refuse(v, hint.Of(err), "%v", err)
	}
	return params
}

// checkFenceNames compares the parameters with the metadata. A name in a parameter file may be part of a password,
// and is not repeated.
func (c permissionChecker) checkFenceNames(m fence.Metadata, d *fence.Device, at fencingPlaces, stored map[string][]fence.Param) {
	advice := func(err error) string { return strings.ReplaceAll(hint.Of(err), "AGENT", hint.Quote(d.Agent)) }
	settings := settingsByTarget(d)
	before := len(c.problems)
	for _, host := range slices.Sorted(maps.Keys(settings)) {
		s := settings[host]
		places := at.settings[host]
		for i, p := range s.Params {
			if err := m.CheckName(p.Name); err != nil {
				c.refuse(places.params[i], advice(err), "%v", err)
			}
		}
		for _, p := range stored[s.File] {
			if err := m.CheckName(p.Name); err != nil {
				c.refuse(places.file, advice(err), "the name in line %d of %s %v", p.Line, quote(s.File), err)
			}
		}
	}
	if len(c.problems) > before {
		return // a misspelled parameter would also be missing
	}
	for host, s := range d.Targets {
		if missing := m.Missing(paramsFor(d, s, stored)); len(missing) > 0 {
			c.refuse(at.settings[host].target, "add that here, or to params or params_file for all hosts", "the agent requires %s", strings.Join(missing, " and "))
		}
	}
}

// vetAgent is like vet for a fence agent. Its parameters can name a command, so their files count as scripts.
func vetAgent(d *fence.Device) (program.User, error) {
	user, err := vet([]string{d.Agent}, "")
	if err != nil {
		return user, err
	}
	files := newChecker(uint32(os.Geteuid())) //nolint:gosec // never negative
	for _, path := range d.Files() {
		if _, err := os.Lstat(path); err == nil { // a missing one fails only the calls that need it
			files.file(value{}, path)
		}
	}
	return user, files.first()
}
