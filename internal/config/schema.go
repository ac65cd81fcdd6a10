package config

import (
	"slices"
	"strings"
)

// keyAt returns the key for a concrete path, in which list items have indexes
// and groups have names.
func keyAt(path string) key {
	path = normalizePath(path)
	all := keys()
	i := slices.IndexFunc(all, func(k key) bool { return k.path == path })
	if i < 0 {
		return key{path: path, kind: "a mapping", example: "node: {address: 10.11.12.4}"} // the file itself
	}
	return all[i]
}

// normalizePath normalizes a path: both checks[2].name and groups.web.checks[2].name
// become checks[].name, since most group keys are the same as at the top level.
func normalizePath(path string) string {
	if group, ok := strings.CutPrefix(path, "groups."); ok {
		_, own, inside := strings.Cut(group, ".")
		switch {
		case !inside:
			return "groups.NAME"
		case own == "priority":
			return "groups.NAME.priority"
		}
		path = own
	}
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, path)
}

// split returns the path of the mapping and the last word of the path. The last word of a list item
// ends in [].
func (k key) split() (parent, name string) {
	i := strings.LastIndexByte(k.path, '.')
	if i < 0 {
		return "", k.path
	}
	return k.path[:i], k.path[i+1:]
}

// assignment returns the key with its example in the form for a file.
func (k key) assignment() string {
	_, name := k.split()
	switch {
	case name == "": // the file itself
		return k.example
	case strings.HasSuffix(name, "[]"):
		return "- " + k.example
	case name == "NAME":
		name = "web"
	}
	return name + ": " + k.example
}

// namesIn lists the keys of one mapping.
func namesIn(path string) []string {
	var names []string
	path = normalizePath(path)
	if path == "groups.NAME" {
		names = keysOfGroup()
	}
	for _, k := range keys() {
		if parent, name := k.split(); parent == path && !strings.HasSuffix(name, "[]") {
			names = append(names, name)
		}
	}
	return names
}

// mappingsWith lists the mappings in which a key of that name belongs.
func mappingsWith(name string) []string {
	var paths []string
	for _, k := range keys() {
		if parent, n := k.split(); n == name {
			paths = append(paths, parent)
		}
	}
	return paths
}
