package config

import (
	"errors"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/program"
)

// VetScripts makes vipd validate each script before every run, as
// [Config.CheckHost] does, in all groups. This covers scripts and users created
// after startup. Without VetScripts, no script runs as a user other than
// vipd's.
func (c *Config) VetScripts() {
	for _, group := range c.Groups {
		group.VetScripts()
	}
	for i, check := range c.Checks {
		script, ok := check.Probe.(health.Script)
		if !ok {
			continue
		}
		script.Vet = func() (program.User, error) {
			return c.vet(c.places.checks[i], script.Command, c.places.users[i], script.User.Name)
		}
		c.Checks[i].Probe = script
	}
	name := c.Hooks.User.Name
	c.Hooks.Vet = func(command []string) (program.User, error) { return c.vet(value{}, command, c.places.user, name) }
}

// vet returns the user that a command runs as, or why the command must not run.
func (c *Config) vet(v value, command []string, as value, name string) (program.User, error) {
	h, err := thisProcess()
	if err != nil {
		return program.User{}, err
	}
	r := &reader{source: c.source}
	files := permissionChecker{reader: r, uid: h.uid, reported: make(map[string]bool)}
	user := h.account(r, as, name)
	files.command(v, command, user)
	if len(r.problems) > 0 {
		return program.User{}, hint.Add(errors.New(r.problems[0].Message), r.problems[0].Hint) // without the file position
	}
	return user, nil
}
