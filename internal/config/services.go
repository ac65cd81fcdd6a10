package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services"
)

// Service is a systemd unit or an OCF resource that runs on the holder only, with its timeouts.
type Service = services.Service

// maxServices is the maximum number of units in a group. The state of each is sent to all members.
const maxServices = 32

// RunsService reports whether the group starts and stops a service: by units or by hooks.
func (c *Config) RunsService() bool { return len(c.Services) > 0 || c.Hooks.Notifies() }

// services reads the group's units. The checks must have been read first.
func (r *reader) services(v value, c *Config) {
	items := r.list(v)
	if len(items) > maxServices {
		r.refuse(v, "move some to another group, or let one unit require the others", "there are %d units, and a group may have %d", len(items), maxServices)
		return
	}
	for _, item := range items {
		s, at := r.service(item)
		first, listed := r.taken.units[s.Unit]
		switch {
		case s.Unit == "":
			continue
		case listed && s.OCF != nil:
			r.refuse(at, "give each OCF item its own name, for example name: data", "the name %s is in %s already", s.Unit, first)
		case listed:
			r.refuse(at, "list each unit once: it runs on the holder of one group", "%s is in %s already", s.Unit, first)
		case c.hasCheck(s.Unit):
			r.refuse(at, "remove that check, since vipd watches the unit anyway, or rename it", "%s is also the name of a check", s.Unit)
		}
		r.taken.units[s.Unit] = item.path
		c.Services = append(c.Services, s)
		r.places.services = append(r.places.services, at)
	}
}

func (c *Config) hasCheck(name string) bool {
	for _, check := range c.Checks {
		if check.Name == name {
			return true
		}
	}
	return false
}

// service reads a unit's name, or a mapping with its timeouts. It also returns the value of the name.
func (r *reader) service(item value) (s Service, name value) {
	if item.node.Kind != yaml.MappingNode {
		return services.Default(r.serviceUnit(item)), item
	}
	m := r.mapping(item)
	allowed := durationRange{time.Second, 24 * time.Hour}
	if m.get("ocf").node != nil {
		s, name = r.resource(m, allowed)
	} else {
		s, name = r.unitItem(m, allowed)
	}
	r.places.protection.unfenced[s.Unit] = r.boolean(m.get("allow_unfenced"), false)
	return s, name
}

// unitItem reads a mapping in services that has no key ocf. It also returns the value of the name.
func (r *reader) unitItem(m mapping, allowed durationRange) (Service, value) {
	for _, key := range []string{"name", "params", paramsFile, "interval", "monitor_timeout", "check_level"} {
		r.requires(m.get(key), "ocf")
	}
	unit := r.required(m, "unit")
	s := services.Default(r.serviceUnit(unit))
	s.StartTimeout = r.duration(m.get("start_timeout"), s.StartTimeout, allowed)
	s.StopTimeout = r.duration(m.get("stop_timeout"), s.StopTimeout, allowed)
	s.RestartTimeout = r.duration(m.get("restart_timeout"), s.RestartTimeout, durationRange{0, time.Hour})
	s.RestartIsLimited = m.get("restart_timeout").node != nil
	if v := m.get("liveness"); v.node != nil {
		s.Liveness = r.target(v, "liveness", 80)
	}
	return s, unit
}

// serviceUnit reads the name of a unit that vipd can start and stop, or returns "". As for systemctl,
// a name without a type is that of a service.
func (r *reader) serviceUnit(v value) string {
	text, ok := r.text(v)
	if !ok {
		return ""
	}
	name, kind, _ := strings.CutLast(text, ".")
	if near, typo := hint.Nearest(kind, unitTypes()); !slices.Contains(unitTypes(), kind) {
		if typo && len(kind) > 3 {
			r.refuse(v, fmt.Sprintf("write %s.%s, or %s.service if that is the name", name, near, text), "%s has no known unit type", quote(text))
			return ""
		}
		name = text
		kind = "service"
	}
	switch unit := name + "." + kind; {
	case strings.ContainsFunc(text, notInUnit), len(unit) > maxUnitName, name == "", name[0] == '@':
		r.refuse(v, "list each unit as its own item; systemctl list-unit-files shows their names", "%s is not the name of a unit", quote(text))
	case strings.HasSuffix(name, "@"):
		r.refuse(v, "add the instance, for example postgresql@15-main.service", "%s is a template, not a unit", quote(text))
	case kind == "device", kind == "scope", kind == "slice":
		r.refuse(v, "watch it with a check instead: unit: "+unit, "vipd cannot start a %s unit", kind)
	case unit == "vipd.service", kind == "service" && strings.HasPrefix(name, "vipd@"):
		r.refuse(v, "list the unit of the service behind the VIP", "%s is vipd itself", unit)
	default:
		return unit
	}
	return ""
}

// serviceSettings lists the units. Their order is a setting of its own.
func serviceSettings(path string, c *Config) (all []setting) {
	for i, s := range c.Services {
		all = append(all, setting{key: path + "[" + s.Unit + "]", text: "no. " + strconv.Itoa(i+1) + ", " + ServiceText(s)})
		if c.places.protection.unfenced[s.Unit] {
			all = append(all, setting{key: path + "[" + s.Unit + "].allow_unfenced", text: "true"})
		}
		all = append(all, paramSettings(path+"["+s.Unit+"]", s.Params())...)
	}
	return all
}

// ServiceText describes the timeouts of a service.
func ServiceText(s Service) string { return s.Describe(FormatDuration) }

// ServiceProblem returns the problem of the unit Services[i] on this host, with its place in the file.
func (c *Config) ServiceProblem(i int, err error) error {
	r := &reader{source: c.source, prevents: Holding, group: c.Group}
	r.refuse(c.places.services[i], hint.Of(err), "%v", err)
	return sortedErrors(r.problems)
}
