package fence

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/agentspec"
	"github.com/vipd/vipd/internal/hint"
)

// This file checks the configured parameters against an agent's metadata, the XML in which it lists its parameters and
// actions. An agent ignores a name that it does not know, so a typing error would only show when a fence fails or hits
// the wrong machine. Many parameters have an old and a present name, and both are accepted.

// Metadata is what an agent says about itself.
type Metadata agentspec.Metadata

// ParseMetadata reads the output of a [Describe] call.
func ParseMetadata(output string) (Metadata, error) {
	decoded, err := agentspec.DecodeMetadata(output)
	m := Metadata(decoded)
	if err != nil {
		return m, err
	}
	if len(m.Actions) > 0 && !m.Has(Off) {
		return m, errors.New("it lists no action off")
	}
	return m, nil
}

// Has reports whether the agent lists the action.
func (m Metadata) Has(action Action) bool {
	for _, a := range m.Actions {
		if Action(a.Name) == action {
			return true
		}
	}
	return false
}

// present returns the present name of a parameter.
func (m Metadata) present(name string) string {
	for _, p := range m.Parameters {
		if spelling(p.Obsoletes) == spelling(name) {
			return spelling(p.Name)
		}
	}
	return spelling(name)
}

// CheckName returns why the agent does not take a parameter, which it would merely ignore. The text lacks a subject,
// and does not repeat the name.
func (m Metadata) CheckName(name string) error {
	var names []string
	for _, p := range m.Parameters {
		if spelling(p.Name) == spelling(name) || spelling(p.Obsoletes) == spelling(name) {
			return cmp.Or(CheckName(m.present(name)), CheckName(cmp.Or(p.Obsoletes, name)))
		}
		if CheckName(p.Name) == nil {
			names = append(names, p.Name)
		}
	}
	advice := "`AGENT -o metadata` lists the parameters"
	if known, ok := hint.Nearest(name, names); ok {
		advice = "did you mean " + known + "?"
	} else if strings.HasPrefix(name, "pcmk_") {
		advice = "remove it: it is Pacemaker's, and targets replaces pcmk_host_map"
	}
	return hint.New("is not a parameter of the agent", advice)
}

// Missing returns the required parameters that are not among params.
func (m Metadata) Missing(params []Param) (names []string) {
	for _, want := range m.Parameters {
		name := m.present(want.Name)
		given := slices.ContainsFunc(params, func(p Param) bool { return m.present(p.Name) == name })
		required := want.Required == "1" && want.Content.Default == "" && m.CheckName(name) == nil
		if required && !given && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
