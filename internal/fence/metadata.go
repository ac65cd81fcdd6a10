package fence

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/vipd/vipd/hint"
)

// Metadata is what an agent says about itself.
type Metadata struct {
	Name       string      `xml:"name,attr"`
	Parameters []Parameter `xml:"parameters>parameter"`
	Actions    []struct {
		Name      Action `xml:"name,attr"`
		Automatic string `xml:"automatic,attr"` // "1" if the action must run when a host starts
		OnTarget  string `xml:"on_target,attr"` // "1" if it must run on the host concerned
	} `xml:"actions>action"`
}

// Parameter describes a parameter. One that was renamed is listed twice, and both may be marked as required.
type Parameter struct {
	Name      string `xml:"name,attr"`
	Required  string `xml:"required,attr"`
	Obsoletes string `xml:"obsoletes,attr"` // the earlier name
	Content   struct {
		Default string `xml:"default,attr"`
	} `xml:"content"`
}

// ParseMetadata reads the output of a [Describe] call, which may begin with an interpreter's warnings.
func ParseMetadata(output string) (m Metadata, err error) {
	start := strings.Index(output, "<resource-agent")
	if start < 0 {
		return m, errors.New("it prints no <resource-agent> element")
	}
	decoder := xml.NewDecoder(strings.NewReader(output[start:]))
	decoder.Strict = false // the agents do not escape their descriptions
	if err := decoder.Decode(&m); err != nil {
		return m, fmt.Errorf("it prints invalid XML: %w", err)
	}
	if len(m.Actions) > 0 && !m.Has(Off) {
		return m, errors.New("it lists no action off")
	}
	return m, nil
}

// Has reports whether the agent lists the action.
func (m Metadata) Has(action Action) bool {
	for _, a := range m.Actions {
		if a.Name == action {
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
		if want.Required == "1" && want.Content.Default == "" && m.CheckName(name) == nil && !given && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
