package config

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/redact"
)

// fenceSettingsOf returns the common settings of a group's fence agent, and those of its targets.
func fenceSettingsOf(c *Config) []fence.Settings {
	if c.Hooks.Agent == nil {
		return nil
	}
	return append(slices.Collect(maps.Values(c.Hooks.Agent.Targets)), c.Hooks.Agent.Common)
}

// RedactFenceLog removes the parameters of the fence agents from a log, to which an agent may have written through
// syslog. It reads their files.
func (c *Config) RedactFenceLog(log string) string {
	var all []fence.Param
	for _, group := range c.All() {
		for _, s := range fenceSettingsOf(group) {
			stored, _ := fence.ReadFile(s.File) // then no agent has got its content
			all = append(append(all, s.Params...), stored...)
		}
	}
	return fence.Hider(all)(log)
}

// redactFenceParams hides the values below n that are not public. key is the key of n.
func redactFenceParams(n *yaml.Node, key string) {
	if n.Kind == yaml.ScalarNode && !fence.IsPublic(key) && key != paramsFile {
		n.SetString(hidden)
	}
	if n.Kind == yaml.MappingNode {
		for pair := range slices.Chunk(n.Content, 2) {
			redactFenceParams(pair[1], pair[0].Value)
		}
	}
}

var (
	// fencingKey also matches the key of a secret that is misplaced, unless its value is a path.
	fencingKey = regexp.MustCompile(`\b(?:fencing|targets)["']?\s*:|^params:|\b(?i:` + redact.NounPattern + `)["']?\s*:\s*(?:[^/\s]|$)`)
	// harmless matches the start of a line up to the first value that may be secret: keys, and the values of some.
	harmless = regexp.MustCompile(`^(?:[\s{},]+|(?:agent|timeout|params_file|ip|ipaddr|ipport|plug|port|username|` +
		`login|lanplus):\s+[\w./:-]+[\s,}]|[\w.-]+:\s+\{)*(?:[\w.-]+:\s)?`)
)

// maskFencing returns the lines for excerpts. In the key fencing, each ends before the first value that may be secret.
// That goes by the indentation, since the file may not be valid YAML.
func maskFencing(lines []string) []string {
	shown := slices.Clone(lines)
	section := -1 // the indentation of the key that the line is in
	for i, line := range lines {
		text := strings.TrimLeft(line, " \t")
		if indent := len(line) - len(text); text != "" && text[0] != '#' && (section < 0 || indent <= section) {
			section = -1
			if fencingKey.MatchString(line) {
				section = indent
			}
		}
		if section < 0 {
			continue
		}
		if start := harmless.FindString(line + " "); len(start) < len(line) {
			shown[i] = start + hidden
		}
	}
	return shown
}
