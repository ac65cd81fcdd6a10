package config

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/redact"
)

// hidden replaces redacted text.
const hidden = "…"

// minSecretLength is the minimum length of a secret. A shorter value, as in --auth=no,
// would match inside unrelated words.
const minSecretLength = 4

// Redact returns a function that removes possible secrets from a text, which may be JSON: the arguments of
// this file's scripts, the values of their options such as --password, and the secrets of any HTTP URL,
// including those of other hosts and of earlier configurations.
func (c *Config) Redact() func(string) string {
	var pairs []string
	inJSON := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	hide := func(text, shown string) {
		marshaled, _ := json.Marshal(text) // cannot fail; escapes &, < and > too
		pairs = append(pairs, text, shown, inJSON.Replace(text), shown, string(marshaled[1:len(marshaled)-1]), shown)
	}
	var commands [][]string
	for _, c := range c.All() {
		urls := []string{c.DrillProbe}
		for _, res := range c.resources() {
			for _, value := range res.Secrets() {
				hide(value, hidden)
			}
		}
		for _, script := range c.Hooks.Scripts() {
			commands = append(commands, script.Command)
		}
		if c.hasCloudScript() {
			commands = append(commands, c.Cloud.Script.Command)
		}
		for _, check := range c.Checks {
			switch probe := check.Probe.(type) {
			case health.Script:
				commands = append(commands, probe.Command)
			case health.HTTP:
				urls = append(urls, probe.URL)
			}
		}
		for _, url := range urls {
			for _, part := range redact.URLParts(url) {
				hide(part.Text, part.Shown)
			}
		}
	}
	// The replacer prefers the earlier of two matches, and one command may begin with another.
	slices.SortStableFunc(commands, func(a, b []string) int { return len(commandText(b)) - len(commandText(a)) })
	for _, command := range commands {
		if len(command) > 1 {
			hide(strings.Join(command, " "), command[0]+" "+hidden)
			hide(commandText(command), command[0]+" "+hidden) // as in a [Change]
		}
	}
	for _, command := range commands {
		for _, value := range redact.OptionValues(command) {
			if len(value) >= minSecretLength {
				hide(value, hidden)
			}
		}
	}
	known := strings.NewReplacer(pairs...)
	return func(text string) string { return redact.URLs(known.Replace(text)) }
}

// Redacted returns the file as YAML without potential secrets: script
// arguments, the values of params and of fencing targets, the secrets of URLs and all comments.
func (c *Config) Redacted() (string, error) {
	var document yaml.Node
	if err := yaml.Load([]byte(strings.Join(c.source.lines, "\n")), &document); err != nil {
		return "", err
	}
	root, ok := parser{&reader{source: c.source}}.expand(&document) // a key decides what is secret, also behind an alias
	if !ok {
		return "", errors.New("the file's aliases cannot be expanded")
	}
	redactNode(root, "")
	text, err := yaml.Marshal(root)
	return string(text), err
}

// redactNode redacts n, the value of key, in place.
func redactNode(n *yaml.Node, key string) {
	n.HeadComment = ""
	n.LineComment = ""
	n.FootComment = ""
	isCommand := slices.Contains([]string{"script", "notify", "prepare", "fence", "event"}, key) || slices.Contains(hooks.States(), strings.ToUpper(key))
	switch {
	case key == "params" && n.Kind == yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			redactNode(pair[0], "")
			*pair[1] = yaml.Node{Kind: yaml.ScalarNode, Value: hidden}
		}
	case n.Kind == yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			if key == "fencing" && pair[0].Value == "targets" {
				redactFenceParams(pair[1], "")
			}
			redactNode(pair[0], "")
			redactNode(pair[1], pair[0].Value)
		}
	case isCommand && n.Kind == yaml.SequenceNode && len(n.Content) > 1:
		n.Content = n.Content[:2]
		n.Content[1].SetString(hidden)
	case n.Kind != yaml.ScalarNode:
		for _, item := range n.Content {
			redactNode(item, "")
		}
	case isCommand:
		if program, _, more := strings.Cut(strings.TrimSpace(n.Value), " "); more {
			n.Value = program + " " + hidden
		}
	case key == "url", strings.Contains(n.Value, "://"):
		n.Value = redact.URL(n.Value)
	}
}
