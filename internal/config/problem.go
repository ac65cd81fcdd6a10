package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Errors are the problems of one file, sorted by place. There is at least one problem.
type Errors struct {
	Problems []Problem
}

// Problem is one mistake in a file.
type Problem struct {
	File string `json:"-"`
	// Line counts from 1. It is 0 if the problem concerns the whole file.
	Line int `json:"line"`
	// Column counts characters (not bytes) from 1. It is 0 if Line is 0.
	Column int `json:"column"`
	// Message says what is wrong, in one line.
	Message string `json:"message"`
	// Hint says what to write instead, in one line.
	Hint string `json:"hint"`
	// Prevents says what vipd can't do until the problem is solved.
	Prevents Prevents `json:"-"`
	// Group is the named group that has the problem, or "" for the top level.
	// Only [Config.CheckHost] sets it.
	Group string `json:"-"`

	text string // of the line
}

// Prevents is the severity of a problem: what vipd cannot do because of it.
type Prevents int

// The severities, most severe first.
const (
	// Starting: vipd can't start until an operator solves the problem.
	Starting Prevents = iota
	// StartingNow: vipd can't start yet. The problem may be transient, such as an
	// address that is assigned late.
	StartingNow
	// Holding: this host can vote but must not hold the addresses.
	Holding
)

// Prevents returns the most severe Prevents of all problems.
func (e *Errors) Prevents() Prevents {
	worst := Holding
	for _, p := range e.Problems {
		worst = min(worst, p.Prevents)
	}
	return worst
}

// maxProblems is how many problems of a file are shown.
const maxProblems = 20

// limited returns the first problems, and then one that counts the rest.
func limited(problems []Problem) []Problem {
	if len(problems) <= maxProblems+1 {
		return problems
	}
	return append(problems[:maxProblems:maxProblems], Problem{
		File:    problems[0].File,
		Message: fmt.Sprintf("%d more problems are not shown", len(problems)-maxProblems),
		Hint:    "fix the problems above, and check the file again",
	})
}

// Error returns the first 20 problems as text, with a blank line between two problems.
func (e *Errors) Error() string {
	var texts []string
	for _, p := range limited(e.Problems) {
		texts = append(texts, p.String())
	}
	return strings.Join(texts, "\n\n")
}

// String returns the problem as
//
//	file:line:column: message
//	    the line of the file
//	        ^
//	hint: what to write instead
//
// without a line break at its end.
func (p Problem) String() string {
	if p.Line == 0 {
		return fmt.Sprintf("%s: %s\nhint: %s", p.File, p.Message, p.Hint)
	}
	return fmt.Sprintf("%s:%d:%d: %s\n%s\nhint: %s", p.File, p.Line, p.Column, p.Message, excerpt(p.text, p.Column), p.Hint)
}

// sortedErrors returns the problems as an [*Errors] sorted by position, or nil if
// there are none.
func sortedErrors(problems []Problem) error {
	if len(problems) == 0 {
		return nil
	}
	slices.SortStableFunc(problems, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	// Problems of the host are all kept, because each may concern another group.
	if !slices.ContainsFunc(problems, func(p Problem) bool { return p.Prevents != Starting || p.Group != "" }) {
		problems = limited(problems)
	}
	return &Errors{Problems: problems}
}
