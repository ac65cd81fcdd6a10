package config

import (
	"cmp"
	"errors"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/scriptrunner"
)

// VetScripts makes vipd validate each script before every run, as
// [Config.CheckHost] does, in all groups. This covers scripts and users created
// after startup. Without VetScripts, no script runs as a user other than
// vipd's.
//
// In the shipped unit, it also makes the script runner validate and run the
// scripts, outside the daemon's sandbox.
func (c *Config) VetScripts() { c.route(cmp.Or(c.dispatcher, scriptrunner.NewDispatcher(c.File))) }

// Reread loads the file of c again for a reload, and prepares its scripts as [Config.VetScripts] does.
func (c *Config) Reread() (*Config, error) {
	next, err := Load(c.File)
	if err != nil {
		return nil, err
	}
	next.dispatcher = c.dispatcher
	next.VetScripts()
	return next, nil
}

// route makes the scripts of all groups run through d.
func (c *Config) route(d *scriptrunner.Dispatcher) {
	c.dispatcher = d
	for _, group := range c.Groups {
		group.route(d)
	}
	for i, check := range c.Checks {
		if s, ok := check.Probe.(health.Script); ok {
			spec := scriptrunner.Spec{Group: c.Group, Key: "checks[" + check.Name + "]", Command: s.Command, User: s.User.Name, Sandboxed: c.SandboxScripts}
			spec.Umask = c.ScriptUmask
			s.Route = scriptrunner.Route{Spec: spec, Dispatcher: d}
			s.Vet = func() (program.User, error) { return vet(spec.Command, spec.User) }
			c.Checks[i].Probe = s
		}
	}
	if c.hasCloudScript() {
		s := &c.Cloud.Script
		spec := scriptrunner.Spec{Group: c.Group, Key: scriptrunner.CloudKey, Command: s.Command, Sandboxed: c.SandboxScripts}
		s.Route = scriptrunner.Route{Spec: spec, Dispatcher: d}
		s.Vet = func() (program.User, error) { return vet(s.Command, "") }
	}
	user := c.Hooks.User.Name
	c.Hooks.Vet = func(command []string) (program.User, error) { return vet(command, user) }
	c.Hooks.Routes = make(map[string]scriptrunner.Route)
	for _, s := range c.Hooks.Scripts() {
		spec := scriptrunner.Spec{Group: c.Group, Key: "hooks." + s.Name, Command: s.Command, User: user, Instance: c.Hooks.Instance, Sandboxed: c.SandboxScripts}
		spec.Umask = c.ScriptUmask
		if s.IsAgent() {
			spec = scriptrunner.Spec{Group: c.Group, Key: "fencing", Command: s.Command, Sandboxed: c.SandboxScripts, Fence: c.Hooks.Agent}
			c.Hooks.VetAgent = func() (program.User, error) { return vetSpec(spec) }
		}
		c.Hooks.Routes[s.Name] = scriptrunner.Route{Spec: spec, Dispatcher: d}
	}
}

// specs returns the scripts of the groups, as route has prepared them.
func specs(groups ...*Config) (all []scriptrunner.Spec) {
	for _, c := range groups {
		all = append(all, c.resourceSpecs()...)
		for _, check := range c.Checks {
			if s, ok := check.Probe.(health.Script); ok {
				all = append(all, s.Route.Spec)
			}
		}
		for _, s := range c.Hooks.Scripts() {
			all = append(all, c.Hooks.Routes[s.Name].Spec)
		}
		if c.hasCloudScript() {
			all = append(all, c.Cloud.Script.Route.Spec)
		}
	}
	return all
}

// vetSpec returns the user that a script runs as, or why it must not run.
func vetSpec(s scriptrunner.Spec) (program.User, error) {
	if s.Fence != nil {
		return vetAgent(s.Fence)
	}
	return vet(s.Command, s.User)
}

// vet returns the user that a command runs as, or why the command must not run.
func vet(command []string, name string) (program.User, error) {
	h, err := thisProcess()
	if err != nil {
		return program.User{}, err
	}
	files := newChecker(h.uid)
	user := h.account(files.reader, value{}, name)
	files.command(value{}, command, user)
	if err := files.first(); err != nil {
		return program.User{}, err
	}
	return user, nil
}

// newChecker returns a permissionChecker whose problems have no position in a file.
func newChecker(uid uint32) permissionChecker {
	return permissionChecker{reader: &reader{source: newSource("", nil)}, uid: uid, reported: make(map[string]bool)}
}

// first returns the first problem, or nil.
func (c permissionChecker) first() error {
	if len(c.problems) == 0 {
		return nil
	}
	return hint.Add(errors.New(c.problems[0].Message), c.problems[0].Hint)
}
