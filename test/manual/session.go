package manual

import (
	"fmt"
	"regexp"
	"strings"
)

// Typed is a command in a block, with the output that the block shows.
type Typed struct{ Host, Command, Output string }

var prompt = regexp.MustCompile(`^(vm\d|client)[#$] (.*)\n`)

// Session reads the commands in a block with prompts.
func Session(block string) (all []Typed) {
	for line := range strings.Lines(block) {
		if found := prompt.FindStringSubmatch(line); found != nil {
			all = append(all, Typed{Host: found[1], Command: found[2]})
		} else if len(all) > 0 {
			all[len(all)-1].Output += line
		}
	}
	return all
}

// Token matches a token for `vipd join`.
var Token = regexp.MustCompile(`vipd1\.\S+`)

// Follow types the commands of a block with prompts, and compares what they print with what the block shows, if it
// shows anything. enter types a line on the host that the prompt names, and returns what appears on the screen.
func Follow(block string, enter func(host, line string) (string, error)) error {
	token := "" // the real one; that of the page is good for nothing
	for _, t := range Session(block) {
		line := t.Command
		if token != "" {
			line = Token.ReplaceAllString(line, token)
		}
		printed, err := enter(t.Host, line)
		if err != nil {
			return err
		}
		if found := Token.FindString(printed); found != "" {
			token = found
		}
		if t.Output != "" && !alike(printed, t.Output) {
			return fmt.Errorf("%s# %s\nprints\n%s\nand the page shows\n%s", t.Host, line, printed, t.Output)
		}
	}
	return nil
}

// variable is what differs each time that a command is typed.
var variable = regexp.MustCompile(`vipd1\.\S+|\b[0-9a-f]{16}\b|\bterm \d+|\b\d\d:\d\d:\d\d\b|\b[\d.]+ ?(ms|s|min)\b|` + versionAtEnd)

const versionAtEnd = `\b(v\d\S*|[\d.]+-dev\S*|[0-9a-f]{7,}(-dirty)?)$`

// alike reports whether a command has printed what a document shows, but for what differs each time. A line with
// only "…" in the document stands for any lines.
func alike(printed, shown string) bool {
	var pattern strings.Builder
	for line := range strings.Lines(shown) {
		if line == "…\n" {
			pattern.WriteString(`(.*\n)*`)
		} else {
			pattern.WriteString(regexp.QuoteMeta(general(line)) + `\n`)
		}
	}
	return regexp.MustCompile("^" + pattern.String() + "$").MatchString(general(printed) + "\n")
}

func general(output string) string {
	var lines []string
	for line := range strings.Lines(output) {
		line = variable.ReplaceAllString(strings.TrimSpace(line), "…")
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return strings.Join(lines, "\n")
}
