package agentspec

import (
	"encoding/xml"
	"errors"
	"fmt"
	"strings"
)

// This file decodes the XML in which fence agents and OCF agents describe themselves.

// Metadata is the part of an agent's description that vipd uses.
type Metadata struct {
	Name       string      `xml:"name,attr"`
	Version    string      `xml:"version"` // of the OCF API
	Parameters []Parameter `xml:"parameters>parameter"`
	Actions    []Action    `xml:"actions>action"`
}

// Parameter describes a parameter. One that was renamed is listed twice, and both may be marked as required.
type Parameter struct {
	Name       string    `xml:"name,attr"`
	Required   string    `xml:"required,attr"`
	Obsoletes  string    `xml:"obsoletes,attr"` // the earlier name, in a fence agent
	Deprecated *struct{} `xml:"deprecated"`     // in an OCF agent
	Content    struct {
		Default string `xml:"default,attr"`
	} `xml:"content"`
}

// Action describes an action.
type Action struct {
	Name string `xml:"name,attr"`

	// Of an OCF agent:
	Timeout  string `xml:"timeout,attr"`
	Interval string `xml:"interval,attr"`
	Depth    string `xml:"depth,attr"`
	Role     string `xml:"role,attr"`

	// Of a fence agent:
	Automatic string `xml:"automatic,attr"` // "1" if the action must run when a host starts
	OnTarget  string `xml:"on_target,attr"` // "1" if it must run on the host concerned
}

// DecodeMetadata reads an agent's output, which may begin with an interpreter's warnings.
func DecodeMetadata(output string) (m Metadata, err error) {
	start := strings.Index(output, "<resource-agent")
	if start < 0 {
		return m, errors.New("it prints no <resource-agent> element")
	}
	decoder := xml.NewDecoder(strings.NewReader(output[start:]))
	decoder.Strict = false // the agents do not escape their descriptions
	if err := decoder.Decode(&m); err != nil {
		return m, fmt.Errorf("it prints invalid XML: %w", err)
	}
	return m, nil
}
