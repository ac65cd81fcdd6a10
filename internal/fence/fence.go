// Package fence knows the interface of the standard fence agents (FenceAgentAPI.md in ClusterLabs/fence-agents): what
// an agent reads, and what its output and its metadata mean. It starts no program; package scriptrunner does.
//
// An agent gets no arguments and no variables, only name=value lines on standard input. No error of this package has
// a value in it, or any text from a parameter file.
package fence

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// Device is the key fencing of one group. It is not modified once it is in use.
type Device struct {
	Agent string `json:"agent"` // an absolute path
	// Common has the parameters for all targets. Those of a target override them.
	Common  Settings            `json:"common"`
	Targets map[string]Settings `json:"targets"` // by member name

	// Timeout is fencing.timeout. If the file does not set it, IsDefaultTimeout is true, and an agent that allows
	// itself more time gets that.
	Timeout          time.Duration `json:"-"`
	IsDefaultTimeout bool          `json:"-"`
	// PriorityDelay is the pause between the turns in which the hosts of a pair may fence; 0 unless it is set.
	PriorityDelay time.Duration `json:"-"`
	// AgentLimit returns the longest [Metadata.Limit] of the targets, once the metadata has been read. It may be nil.
	AgentLimit func() time.Duration `json:"-"`
}

// Settings are the parameters for all targets, or for one.
type Settings struct {
	Params []Param `json:"params,omitempty"`
	File   string  `json:"file,omitempty"` // has more parameters, which override Params; read for each call
}

// Files returns the parameter files, without duplicates.
func (d *Device) Files() []string {
	files := []string{d.Common.File}
	for _, t := range d.Targets {
		files = append(files, t.File)
	}
	slices.Sort(files)
	return slices.DeleteFunc(slices.Compact(files), func(file string) bool { return file == "" })
}

// Action is what an agent is asked to do.
type Action string

// The only actions that vipd sends. An agent's default is reboot, which would start the old holder again.
const (
	Off      Action = "off"
	Status   Action = "status"
	Describe Action = "metadata"
)

// Call is one run of an agent.
type Call struct {
	Device *Device
	Action Action
	Host   string // the target; empty for Describe
}

// Check returns why the call must not be made. Without its target, an agent might switch off another machine.
func (c Call) Check() error {
	_, known := c.Device.Targets[c.Host]
	switch {
	case c.Action == Describe:
		return nil
	case c.Action != Off && c.Action != Status:
		return errors.New("a fence agent does not take this action")
	case !known:
		return hint.New(fmt.Sprintf("fencing.targets lacks %.63q", c.Host), "add that host on all hosts, and run `vipd reload`")
	}
	return nil
}

// Input returns the agent's standard input, and a function that makes the agent's output fit to be shown. The call
// reads the parameter files, and so may block on disk I/O.
func (c Call) Input() (input string, clean func(output string) string, err error) {
	if err := c.Check(); err != nil {
		return "", nil, err
	}
	if c.Action == Describe {
		return "action=" + string(Describe) + "\n", strings.TrimSpace, nil
	}
	var all []Param
	// The last value of a parameter prevails. So the target follows the common settings, and each file its parameters.
	for _, s := range []Settings{c.Device.Common, c.Device.Targets[c.Host]} {
		stored, err := ReadFile(s.File)
		if err != nil {
			return "", nil, err
		}
		all = slices.Concat(all, s.Params, stored)
	}
	all = Paced(c.Device.Agent, all)
	last := make(map[string]int) // the index of the parameter that prevails
	for i, p := range all {
		last[p.Canonical()] = i
	}
	var lines strings.Builder
	for i, p := range all {
		// Each parameter is checked again here, since a line break in a value could add an action of its own.
		if err := cmp.Or(CheckName(p.Name), p.CheckValue()); err != nil {
			return "", nil, fmt.Errorf("a parameter of the fence agent %w", err)
		}
		if last[p.Canonical()] == i {
			lines.WriteString(p.Name + "=" + p.Value + "\n")
		}
	}
	hide := Hider(all)
	return lines.String() + "action=" + string(c.Action) + "\n", func(output string) string { return tidy(hide(output)) }, nil
}

// Key is equal for calls that give the same agent the same input.
func (c Call) Key() string {
	return fmt.Sprintf("%q %q %#v %#v", c.Device.Agent, c.Action, c.Device.Common, c.Device.Targets[c.Host])
}
