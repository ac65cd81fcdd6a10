package keepalived

import (
	"strconv"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/internal/config"
)

// mapping is a mapping of a vipd.yaml. Its keys stay in the order in which they were set.
type mapping struct{ *yaml.Node }

func newMapping() mapping { return mapping{&yaml.Node{Kind: yaml.MappingNode}} }

// set adds a key with its value. A comment names the statement from which the value comes; from may be
// nil.
func (m mapping) set(key string, value any, from *statement) {
	n := yamlOf(value)
	if from != nil {
		n.LineComment = from.comment()
	}
	m.Content = append(m.Content, yamlOf(key), n)
}

// text returns the mapping as a file.
func (m mapping) text() string {
	data, err := yaml.Dump(m.Node, yaml.WithIndent(2), yaml.WithCompactSeqIndent(false), yaml.WithLineWidth(-1))
	if err != nil {
		panic(err) // every node that yamlOf makes can be encoded
	}
	return string(data)
}

// yamlOf returns the YAML of a value: a string, a number, true or false, a duration, a list or a mapping.
func yamlOf(value any) *yaml.Node {
	switch v := value.(type) {
	case string:
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: v}
	case int:
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!int", Value: strconv.Itoa(v)}
	case bool:
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!bool", Value: strconv.FormatBool(v)}
	case time.Duration:
		return yamlOf(config.FormatDuration(v))
	case []string:
		list := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
		for _, word := range v {
			item := yamlOf(word)
			if printable(word) != word {
				item.Style = yaml.DoubleQuotedStyle
			}
			list.Content = append(list.Content, item)
		}
		return list
	case []*yaml.Node:
		return &yaml.Node{Kind: yaml.SequenceNode, Content: v}
	case mapping:
		return v.Node
	}
	return value.(*yaml.Node) //nolint:forcetypeassert // the rest of the package passes nothing else
}
