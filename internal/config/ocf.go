package config

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/scriptrunner"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf"
)

// resourcePlaces are the places of an OCF item.
type resourcePlaces struct {
	agent, params, file value
	names               map[string]value // of the parameters
	path                string           // in params_file
	unread, remedy      string           // why that could not be loaded
}

// resource reads an item of services that has the key ocf. It also returns the value of its name.
func (r *reader) resource(m mapping, allowed durationRange) (Service, value) {
	at := resourcePlaces{agent: m.get("ocf"), params: m.get("params"), file: m.get(paramsFile)}
	at.path = r.paramsPath(at.file)
	res := &ocf.Resource{Timing: ocf.Timing{
		Start: r.duration(m.get("start_timeout"), 0, allowed), Stop: r.duration(m.get("stop_timeout"), 0, allowed),
		Monitor: r.duration(m.get("monitor_timeout"), 0, allowed), Interval: r.duration(m.get("interval"), 0, durationRange{100 * time.Millisecond, time.Hour}),
	}}
	res.CheckLevel, _ = strconv.Atoi(r.choice(m.get("check_level"), "0", "10", "20")) // each choice is a number
	if m.get("check_level").node != nil {
		r.places.protection.strict = true
	}
	res.Provider, res.Type = r.agent(at.agent)
	res.Params, at.names = r.params(at.params)
	for _, key := range []string{"unit", "restart_timeout", "liveness"} {
		if v := m.get(key); v.node != nil {
			r.refuse(v, "remove it; an item is either a unit or an OCF resource", "does not go with ocf")
		}
	}
	name := at.agent
	res.Name = res.Type
	if m.get("name").node != nil {
		name = m.get("name")
		res.Name = r.name(name)
	}
	if res.Type == "" || res.Name == "" {
		return Service{}, name
	}
	if err := res.Refusal(); err != nil {
		r.refuse(at.agent, hint.Of(err), "%v", err)
	}
	for param, v := range at.names {
		if err := res.ParamRefusal(param); err != nil {
			r.refuse(v, hint.Of(err), "%v", err)
		}
	}
	if r.places.resources == nil {
		r.places.resources = make(map[*ocf.Resource]resourcePlaces)
	}
	r.places.resources[res] = at
	return services.Of(res), name
}

// agent reads PROVIDER:TYPE, which may begin with ocf: as for Pacemaker. Both are "" if it is invalid.
func (r *reader) agent(v value) (provider, kind string) {
	text, ok := r.text(v)
	words := strings.Split(strings.TrimPrefix(strings.TrimPrefix(text, "ocf::"), "ocf:"), ":")
	if len(words) == 2 && isName(words[0]) && isName(words[1]) {
		return words[0], words[1]
	}
	if ok {
		r.refuse(v, "write PROVIDER:TYPE, for example heartbeat:Filesystem; the agents are in "+ocf.Root+"/resource.d", "%s is not the name of an agent", quote(text))
	}
	return "", ""
}

// refuseSandboxedResources rejects the OCF items of a group whose scripts run in the sandbox.
func (r *reader) refuseSandboxedResources(c *Config) {
	for _, res := range c.resources() {
		if c.SandboxScripts {
			r.refuse(r.places.resources[res].agent, "set sandbox_scripts: false for this group, or list systemd units instead",
				"OCF agents cannot run in the sandbox")
		}
	}
}

// resources returns the OCF items of this group.
func (c *Config) resources() (all []*ocf.Resource) {
	for _, s := range c.Services {
		if s.OCF != nil {
			all = append(all, s.OCF)
		}
	}
	return all
}

// resourceSpecs returns the group's agents for the script runner.
func (c *Config) resourceSpecs() (all []scriptrunner.Spec) {
	for _, res := range c.resources() {
		all = append(all, ocf.Spec(c.Group, res))
	}
	return all
}

// AgentHost returns what runs the OCF agents of a group; "" is the default group. c is the top level of the file.
func (c *Config) AgentHost(group string) ocf.System { return c.agentsAt(group, c.In(group).Socket) }

// Agents is [Config.AgentHost] for the group of c itself.
func (c *Config) Agents() ocf.System { return c.agentsAt(c.Group, c.Socket) }

func (c *Config) agentsAt(group, socket string) ocf.System {
	return ocf.System{
		Group: group, Dispatcher: c.dispatcher, File: socket + ".ocf",
		Vet: func(command []string) (program.User, error) { return vet(command, "") },
	}
}

// CheckResources compares the OCF items of all groups with their agents' meta-data. It returns the problems.
func (c *Config) CheckResources(ctx context.Context) []Problem {
	r := &reader{source: c.source, prevents: Holding}
	for _, part := range c.All() {
		r.group = part.Group
		for _, res := range part.resources() {
			_, problems := ocf.Inspect(ctx, c.AgentHost(part.Group), res)
			for _, err := range problems {
				at := part.places.resources[res]
				if param, ok := errors.AsType[ocf.ParamError](err); ok {
					at.agent = cmp.Or(at.names[param.Name], at.params, at.file)
				}
				r.refuse(at.agent, hint.Of(err), "%v", err)
			}
		}
	}
	return r.problems
}

// paramSettings lists the parameters of the item at path.
func paramSettings(path string, params map[string]string) (all []setting) {
	for _, name := range slices.Sorted(maps.Keys(params)) {
		all = append(all, setting{key: path + ".params." + name, text: hidden, secret: params[name]})
	}
	return all
}
