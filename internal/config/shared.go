package config

import (
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/redact"
)

// The hosts compare their configurations. This file has the means by which each key declares its part in that, and
// lists the settings that must agree.

// sharing says whether a key must agree between the hosts. Each key that the manual names declares it.
type sharing struct {
	rule sharingRule
	// values returns what is compared. If it is nil, that is the text which a reload shows.
	values func(path string, c *Config) []drift.Value
	// replaced reports whether another key of the file does this one's job. It may be nil.
	replaced func(*Config) bool
}

type sharingRule int

const (
	undeclared    sharingRule = iota
	belongsToHost             // each host has its own value
	mustAgree                 // all hosts need the same value, apart from their own names and addresses
	partOfParent              // it must agree, and is compared under the name of its list or section
	keptByCluster             // the cluster records the value, and each host compares its file with that
)

func ownValue() sharing { return sharing{rule: belongsToHost} }

func sameValue() sharing { return sharing{rule: mustAgree} }

func inParent() sharing { return sharing{rule: partOfParent} }

func inCluster() sharing { return sharing{rule: keptByCluster} }

// sameValues declares a key that must agree, and that has any number of values.
func sameValues(values func(path string, c *Config) []drift.Value) sharing {
	return sharing{rule: mustAgree, values: values}
}

// sameAs declares a key that must agree in the one value that get returns. A value without a text is not set.
func sameAs(get func(*Config) drift.Value) sharing {
	return sameValues(func(path string, c *Config) []drift.Value { return []drift.Value{withKey(path, get(c))} })
}

func sameCommand(get func(*Config) []string) sharing {
	return sameAs(func(c *Config) drift.Value { return commandValue(get(c)) })
}

func sameStateHook(state string) sharing {
	return sameCommand(func(c *Config) []string { return c.Hooks.States[state] })
}

// unless leaves a host out of the key's comparison if its file has another key for the same job.
func (s sharing) unless(replaced func(*Config) bool) sharing {
	s.replaced = replaced
	return s
}

func withKey(key string, v drift.Value) drift.Value {
	v.Key = key
	return v
}

// itemKey puts the name of an item into the brackets of a key such as checks[].interval.
func itemKey(path, name string) string { return strings.Replace(path, "[]", "["+name+"]", 1) }

func textValue(text string) drift.Value { return drift.Value{Text: text} }

func flagValue(is bool) drift.Value { return textValue(strconv.FormatBool(is)) }

// anyValue is the value of a key that all hosts must set or none, while each may give it a value of its own.
func anyValue(text string) drift.Value { return drift.Value{Text: text, Compared: "set"} }

// itemValue says that a list has an item.
func itemValue(list, name string) drift.Value {
	return drift.Value{Key: list + "[" + name + "]", Text: "listed"}
}

// commandValue shows only the program, since any argument may be a secret. Those that look like one are not even
// part of the digest.
func commandValue(command []string) drift.Value {
	if len(command) == 0 {
		return drift.Value{}
	}
	v := drift.Value{Text: command[0], Compared: command[0]}
	secrets := redact.OptionValues(command)
	for _, argument := range command[1:] {
		for _, value := range secrets {
			if argument == value || strings.HasSuffix(argument, "="+value) {
				argument = strings.TrimSuffix(argument, value) + hidden
			}
		}
		v.Text = command[0] + drift.HiddenArguments
		v.Compared += "\x00" + redact.Text(argument)
	}
	return v
}

// urlValue shows a URL without its query, and without the secrets in its path.
func urlValue(url string) drift.Value {
	return drift.Value{Text: redact.URL(url), Compared: redact.Text(url), IsTarget: true}
}

// routeInterface matches an interface in the text of a route or a rule.
var routeInterface = regexp.MustCompile(`\b(dev|iif|oif) [^\s,]+`)

// routingValue is the value of a list of routes or rules, in which each host names its own interfaces.
func routingValue(text string) drift.Value {
	return drift.Value{Text: text, Compared: routeInterface.ReplaceAllString(text, "$1")}
}

// probePortValue is the value of probe.listen, whose address is the host's own.
func probePortValue(c *Config) drift.Value {
	return drift.Value{Text: listenText(c.Probe.Listen), Compared: strconv.Itoa(int(c.Probe.Listen.Port()))}
}

// drillValue is the value of drill.probe. A port alone stands for that port of the first VIP, which is left out
// because the order of the VIPs may differ.
func drillValue(c *Config) drift.Value {
	url := c.DrillProbe
	if strings.HasPrefix(url, "tcp://") {
		return textValue(url[strings.LastIndexByte(url, ':')+1:])
	}
	return urlValue(url)
}

func hasFenceAgent(c *Config) bool { return c.Hooks.Agent != nil }

func hasFenceHook(c *Config) bool { return len(c.Hooks.Fence) > 0 }

func fenceHookValue(c *Config) drift.Value { return anyValue(commandValue(c.Hooks.Fence).Text) }

// fenceAgentValue says only whether there is an agent. Each host may need another one for its peers' devices, and
// tests it against them.
func fenceAgentValue(c *Config) drift.Value {
	if !hasFenceAgent(c) {
		return drift.Value{}
	}
	return anyValue(c.Hooks.Agent.Agent)
}

func cloudScriptValue(c *Config) drift.Value {
	if !c.hasCloudScript() {
		return drift.Value{}
	}
	return commandValue(c.Cloud.Script.Command)
}

func awsValue(c *Config) drift.Value {
	return textValue(choose(c.Cloud != nil && c.Cloud.AWS != nil, "set", ""))
}

func addressValues(_ string, c *Config) []drift.Value {
	var prefixes []netip.Prefix
	for _, a := range c.VIP.Addresses {
		prefixes = append(prefixes, a.Prefix)
	}
	return drift.VIPs(prefixes, c.NoAddress)
}

func scopeValues(path string, c *Config) (all []drift.Value) {
	for _, a := range c.VIP.Addresses {
		if a.Scope != "global" {
			all = append(all, drift.Value{Key: itemKey(path, a.Prefix.Addr().String()), Text: a.Scope})
		}
	}
	return all
}

// Shared lists the settings of one group that must agree with those of the other hosts. The settings of the whole
// host count as those of the default group. Shared adds this host's name and interfaces to host.
func (c *Config) Shared(host drift.Host) drift.Listing {
	host.Name = c.Node.Name
	host.Interfaces = c.interfaceNames()
	converter := host.Converter()
	listing := drift.Listing{Settings: make(map[string][]drift.Setting), MayDiffer: c.mayDifferInGroup()}
	ofGroup := keysOfGroup()
	for _, k := range keys() {
		applies := c.Group == ""
		if slices.ContainsFunc(ofGroup, func(section string) bool { return drift.Covers(section, k.path) }) {
			applies = c.HasVIP()
		}
		isReplaced := k.hosts.replaced != nil && k.hosts.replaced(c)
		if k.hosts.rule != mustAgree || !applies || isReplaced {
			continue
		}
		settings := []drift.Setting{}
		for _, v := range k.sharedValues(c) {
			if v.Text != "" {
				settings = append(settings, converter.Setting(v))
			}
		}
		listing.Settings[k.path] = settings
	}
	return listing
}

func (k key) sharedValues(c *Config) (all []drift.Value) {
	if k.hosts.values != nil {
		return k.hosts.values(k.path, c)
	}
	for _, s := range k.settings(k.path, c) {
		all = append(all, drift.Value{Key: s.key, Text: s.text})
	}
	return all
}

// interfaceNames returns the interfaces of the group's VIPs and checks.
func (c *Config) interfaceNames() (names []string) {
	for _, a := range c.VIP.Addresses {
		names = append(names, a.Interface)
	}
	for _, check := range c.Checks {
		if name := linkOf(check); name != "" {
			names = append(names, name)
		}
	}
	return names
}
