package config

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/redact"
	"github.com/vipd/vipd/internal/services/ocf"
)

// This file has the values by which the hosts compare the items of checks and services, key by key.

// checksInFile leaves out the checks that the daemon adds.
func (c *Config) checksInFile() []health.Check {
	return slices.DeleteFunc(slices.Clone(c.Checks), func(check health.Check) bool {
		_, isOwn := check.Probe.(health.Own)
		return isOwn
	})
}

func checkNames(path string, c *Config) (all []drift.Value) {
	for _, check := range c.checksInFile() {
		all = append(all, itemValue(path, check.Name))
	}
	return all
}

// sameInCheck declares a key that must agree in checks of the same name.
func sameInCheck(get func(health.Check) drift.Value) sharing {
	return sameValues(func(path string, c *Config) (all []drift.Value) {
		for _, check := range c.checksInFile() {
			all = append(all, withKey(itemKey(path, check.Name), get(check)))
		}
		return all
	})
}

func sameCheckText(get func(health.Check) string) sharing {
	return sameInCheck(func(check health.Check) drift.Value { return textValue(get(check)) })
}

// sameInProbe is [sameInCheck] for a key that only the checks of one kind have.
func sameInProbe[P health.Probe](get func(P) drift.Value) sharing {
	return sameInCheck(func(check health.Check) drift.Value {
		probe, isOfKind := check.Probe.(P)
		if !isOfKind {
			return drift.Value{}
		}
		return get(probe)
	})
}

func targetValue(text string) drift.Value { return drift.Value{Text: text, IsTarget: true} }

// linkOf returns the interface of a check of the kind link, and "" for any other.
func linkOf(check health.Check) string {
	link, _ := check.Probe.(health.Link)
	return link.Name
}

// serviceNames lists the items, and their order as the value of the list itself.
func serviceNames(path string, c *Config) (all []drift.Value) {
	var names []string
	for _, s := range c.Services {
		all = append(all, itemValue(path, s.Unit))
		names = append(names, s.Unit)
	}
	return append(all, drift.Value{Key: path, Text: strings.Join(names, ", ")})
}

// sameInService declares a key that must agree in items of the same name.
func sameInService(get func(*Config, Service) drift.Value) sharing {
	return sameValues(func(path string, c *Config) (all []drift.Value) {
		for _, s := range c.Services {
			all = append(all, withKey(itemKey(path, s.Unit), get(c, s)))
		}
		return all
	})
}

// sameInResource is [sameInService] for a key that only OCF items have.
func sameInResource(get func(*ocf.Resource) string) sharing {
	return sameInService(func(_ *Config, s Service) drift.Value {
		if s.IsUnit() {
			return drift.Value{}
		}
		return textValue(get(s.OCF))
	})
}

func startTimeoutValue(_ *Config, s Service) drift.Value {
	if s.IsUnit() {
		return textValue(FormatDuration(s.StartLimit()))
	}
	return textValue(agentTimeText(s.OCF.Timing.Start))
}

func stopTimeoutValue(_ *Config, s Service) drift.Value {
	if s.IsUnit() {
		return textValue(FormatDuration(s.StopTimeout))
	}
	return textValue(agentTimeText(s.OCF.Timing.Stop))
}

func restartTimeoutValue(_ *Config, s Service) drift.Value {
	return textValue(choose(s.IsUnit(), FormatDuration(s.RestartTimeout), ""))
}

// agentTimeText returns "" for zero, which leaves the time to the agent's metadata.
func agentTimeText(d time.Duration) string { return choose(d == 0, "", FormatDuration(d)) }

func livenessValue(_ *Config, s Service) drift.Value { return targetValue(listenText(s.Liveness)) }

func unfencedValue(c *Config, s Service) drift.Value {
	return textValue(strconv.FormatBool(c.places.protection.unfenced[s.Unit]))
}

func paramsFileValue(c *Config, s Service) drift.Value {
	return anyValue(c.places.resources[s.OCF].path)
}

// paramValues shows no value. Of a parameter that is secret, only the presence is compared.
func paramValues(path string, c *Config) (all []drift.Value) {
	for _, s := range c.Services {
		params := s.Params()
		for _, name := range slices.Sorted(maps.Keys(params)) {
			v := anyValue(hidden)
			if !redact.IsSecretName(name) && !slices.Contains(s.OCF.Stored, name) {
				v.Compared = "=" + redact.Text(params[name])
			}
			all = append(all, withKey(itemKey(path, s.Unit)+"."+name, v))
		}
	}
	return all
}
