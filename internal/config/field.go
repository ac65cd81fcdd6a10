package config

import (
	"strconv"
	"strings"
	"time"
)

// field ties a key to its place in a [Config]. A section, and a part of a list item, has the zero field.
type field struct {
	// read parses the value, or sets the default. It is nil where the section's reader does that, because the
	// value is a list or depends on other keys.
	read func(r *reader, v value, c *Config)
	// copy is needed for the scope inherited.
	copy func(to, from *Config)
	// settings returns the value as text; for a list, each item.
	settings func(path string, c *Config) []setting
}

// shown is the field of a key that its section's reader parses.
func shown(text func(*Config) string) field {
	return field{settings: func(path string, c *Config) []setting { return []setting{{key: path, text: text(c)}} }}
}

func plainField[T bool | string | time.Duration](at func(*Config) *T, parse func(*reader, value) T, format func(T) string) field {
	f := shown(func(c *Config) string { return format(*at(c)) })
	f.read = func(r *reader, v value, c *Config) { *at(c) = parse(r, v) }
	f.copy = func(to, from *Config) { *at(to) = *at(from) }
	return f
}

func boolField(at func(*Config) *bool) field {
	return plainField(at, func(r *reader, v value) bool { return r.boolean(v, false) }, strconv.FormatBool)
}

// choiceField is a field that is true for the word on. The default is off.
func choiceField(at func(*Config) *bool, off, on string) field {
	return plainField(at, func(r *reader, v value) bool { return r.choice(v, off, on) == on }, func(is bool) string { return choose(is, on, off) })
}

func durationField(at func(*Config) *time.Duration, byDefault time.Duration, allowed durationRange) field {
	return plainField(at, func(r *reader, v value) time.Duration { return r.duration(v, byDefault, allowed) }, FormatDuration)
}

func pathField(at func(*Config) *string) field {
	return plainField(at, func(r *reader, v value) string { return r.path(v, "") }, func(path string) string { return path })
}

// section reads the plain values of a section such as hooks.
func (r *reader) section(m mapping, c *Config) {
	path := normalizePath(m.path)
	for _, k := range keys() {
		if parent, name := k.split(); parent == path && k.read != nil {
			k.read(r, m.get(name), c)
		}
	}
}

// topLevel reads the plain values of one scope from the top level of the file, or from a group.
func (r *reader) topLevel(m mapping, c *Config, s scope) {
	for _, k := range keysIn(s) {
		v := m.get(k.path)
		if inherits := s == inherited && m.path != "" && v.node == nil; k.read != nil && !inherits {
			k.read(r, v, c)
		}
	}
}

// keysIn returns the top-level keys of some scopes, scope by scope.
func keysIn(scopes ...scope) (found []key) {
	for _, s := range scopes {
		for _, k := range keys() {
			if k.scope == s && !strings.ContainsAny(k.path, ".[") {
				found = append(found, k)
			}
		}
	}
	return found
}

// keysOfGroup returns the names of the top-level keys that a group has as well.
func keysOfGroup() (names []string) {
	for _, k := range keysIn(perGroup, inherited) {
		names = append(names, k.path)
	}
	return names
}
