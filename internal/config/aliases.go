package config

import "go.yaml.in/yaml/v4"

// mergeTag is the tag of the key <<, whose mappings supply the keys that a mapping lacks (yaml.org/type/merge).
const mergeTag = "!!merge"

// expander copies a tree, with each alias replaced by the value of its anchor.
type expander struct {
	*reader
	values, bytes int                 // of the copy so far
	open          map[*yaml.Node]bool // the values that are being copied
	outermost     *yaml.Node          // the alias in the file that is being expanded, or nil
	failed        bool
}

// expand returns a tree without anchors, aliases and merge keys. ok is false if it has reported a problem.
func (p parser) expand(root *yaml.Node) (expanded *yaml.Node, ok bool) {
	e := expander{reader: p.reader, open: make(map[*yaml.Node]bool)}
	expanded = e.copy(root)
	return expanded, !e.failed
}

func (e *expander) fail(n *yaml.Node, hint, format string, args ...any) {
	if !e.failed {
		e.refuseAt(place(n), hint, format, args...)
	}
	e.failed = true
}

func (e *expander) copy(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return e.resolve(n)
	}
	e.values++
	e.bytes += len(n.Value)
	if e.outermost != nil && (e.values > maxValues || e.bytes > maxSize) {
		e.fail(e.outermost, "use fewer aliases, or move some groups to another instance",
			"with the alias *%s expanded, the file has more than %d values or %d MiB", e.outermost.Value, maxValues, maxSize>>20)
	} else if e.values > maxValues {
		e.fail(n, "is this the right file?", "the file has more than %d values", maxValues)
	}
	own := *n
	own.Anchor = ""
	own.Content = nil
	e.open[n] = true
	defer delete(e.open, n)
	for _, child := range n.Content {
		if e.failed {
			return &own
		}
		own.Content = append(own.Content, e.copy(child))
	}
	if own.Kind == yaml.MappingNode && !e.failed {
		e.merge(&own)
	}
	return &own
}

// resolve returns the value of an alias, at the position of the alias. Its parts keep their own positions.
func (e *expander) resolve(alias *yaml.Node) *yaml.Node {
	if e.open[alias.Alias] {
		e.fail(alias, "write the value out", "the alias *%s is inside the value that it stands for", alias.Value)
		return alias
	}
	if e.outermost == nil {
		e.outermost = alias
		defer func() { e.outermost = nil }()
	}
	n := e.copy(alias.Alias)
	n.Line = alias.Line
	n.Column = alias.Column
	return n
}

// merge replaces the merge keys of m. Its own keys prevail, and then those of earlier mappings.
func (e *expander) merge(m *yaml.Node) {
	var own, sources []*yaml.Node
	for i := 0; i+1 < len(m.Content); i += 2 {
		k := m.Content[i]
		v := m.Content[i+1]
		switch {
		case k.Tag != mergeTag:
			own = append(own, k, v)
		case v.Kind == yaml.SequenceNode:
			sources = append(sources, v.Content...)
		default:
			sources = append(sources, v)
		}
	}
	has := make(map[string]bool)
	for i := 0; i < len(own); i += 2 {
		has[own[i].Value] = true
	}
	for _, source := range sources {
		if source.Kind != yaml.MappingNode {
			e.fail(source, "write the alias of a mapping after <<, or a list of them", "%s cannot be merged, because it is not a mapping", describe(source))
			return
		}
		from := len(own)
		for i := 0; i+1 < len(source.Content); i += 2 {
			if !has[source.Content[i].Value] {
				own = append(own, source.Content[i:i+2]...)
			}
		}
		for i := from; i < len(own); i += 2 { // only now, so that a duplicate within source is still reported
			has[own[i].Value] = true
		}
	}
	m.Content = own
}
