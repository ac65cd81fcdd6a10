package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// tier says which command runs a suite.
type tier int

const (
	tierTest tier = iota
	tierCI
	tierVerify
	notATest // recorders of test data
)

// suite is one run of `go test`.
type suite struct {
	name  string
	tier  tier
	tags  string
	dirs  []string       // nil means all
	names *regexp.Regexp // nil means all
	flags string         // more arguments of `go test`

	short    bool // -short selects its tests, whose names would not fit into an argument
	external bool // its tests have another command than tools/test
}

func (s suite) accepts(t test) bool {
	inDir := s.dirs == nil || slices.Contains(s.dirs, t.dir)
	named := s.names == nil || s.names.MatchString(t.name)
	return inDir && named && t.tier <= s.tier && t.buildsWith(s.tags)
}

// assign gives each test to the first suite that accepts it, and returns the tests by the name of the suite.
func assign(tests []test) (map[string][]test, error) {
	members := make(map[string][]test)
	var orphans []error
	for _, t := range tests {
		i := slices.IndexFunc(suites, func(s suite) bool { return s.accepts(t) })
		if i < 0 {
			orphans = append(orphans, fmt.Errorf("%s: %s belongs to no tier: add it to test/suites/table.go", t.dir, t.name))
			continue
		}
		members[suites[i].name] = append(members[suites[i].name], t)
	}
	return members, errors.Join(orphans...)
}

// arguments returns those of `go test` for the members of a suite. The package with the most tests starts first.
func (s suite) arguments(members []test) []string {
	var packages, names []string
	size := make(map[string]int)
	for _, t := range members {
		dir := "./" + t.dir
		if size[dir] == 0 {
			packages = append(packages, dir)
		}
		size[dir]++
		names = append(names, t.name)
	}
	slices.SortStableFunc(packages, func(a, b string) int { return size[b] - size[a] })
	selection := "-run=^(" + strings.Join(names, "|") + ")$"
	if s.short {
		selection = "-short"
	}
	return slices.Concat([]string{"-tags=" + s.tags, selection}, packages, strings.Fields(s.flags))
}
