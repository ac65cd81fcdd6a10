package fence

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file interprets what a fence agent prints, and makes it safe to show. The output goes into the log and the
// status, and agents often repeat their parameters in it, including passwords.

// Hidden replaces a value that must not be shown.
const Hidden = "…"

// minSecret is the length below which a value would match inside unrelated words.
const minSecret = 4

// Hider returns a function that removes the values of params from a text, except the public ones of the
// configuration file. Agents print their input when they do not know a name, or are verbose.
func Hider(params []Param) func(string) string {
	var found [][2]string
	for _, p := range params {
		if (p.Line == 0 && IsPublic(p.Name)) || bare(p.Value) == "" {
			continue
		}
		found = append(found, [2]string{p.Name + "=" + p.Value, p.Name + "=" + Hidden})
		if len(bare(p.Value)) >= minSecret || IsCredential(p.Name) {
			for _, form := range quotedForms(bare(p.Value)) {
				found = append(found, [2]string{form, Hidden})
			}
		}
	}
	slices.SortStableFunc(found, func(a, b [2]string) int { return cmp.Compare(len(b[0]), len(a[0])) }) // one may begin another
	var pairs []string
	for _, pair := range found {
		pairs = append(pairs, pair[:]...)
	}
	return strings.NewReplacer(pairs...).Replace
}

// quotedForms returns a value as it is, and as it looks inside the quotes of JSON, Python and a shell.
func quotedForms(value string) []string {
	inJSON := strconv.Quote(value)
	return []string{value, inJSON[1 : len(inJSON)-1], strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(value), strings.ReplaceAll(value, `'`, `'"'"'`)}
}

// noise matches what the agents' library adds to a message: the time, and a last line about -h.
var noise = regexp.MustCompile(`(?m)^\d{4}-\d\d-\d\d [\d:,]+ [A-Z]+: (?:Please use '-h' for usage$)?`)

// tidy removes noise and empty lines, so that the last line is the reason for a failure, and the same in each run.
func tidy(output string) string {
	lines := strings.Split(noise.ReplaceAllString(output, ""), "\n")
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" }), "\n")
}

// complaint matches the output of an agent that has failed.
var complaint = regexp.MustCompile(`(?i)usage|error|fail|invalid|unknown|unrecogni|cannot|can't|unable`)

// SaysOff reports whether the error of a [Status] call, with the last line of its output, means that the target is
// off. That is exit status 2, which many programs also use for wrong arguments.
func SaysOff(err error) bool {
	var exit interface{ ExitCode() int }
	return errors.As(err, &exit) && exit.ExitCode() == 2 && !complaint.MatchString(err.Error())
}

// Contradiction is the error of a device that calls a running host off.
func Contradiction(host string) error {
	return fmt.Errorf("the agent says that %s is off (exit status 2), but it runs; %w", host, errContradiction)
}

var errContradiction = errors.New("is the target another machine?")
