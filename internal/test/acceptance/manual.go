package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// manual is a document for operators, in Markdown.
type manual struct {
	file string
	text string
}

func openManual(file string) (manual, error) {
	text, err := os.ReadFile(file)
	return manual{file, string(text)}, err
}

var codeBlock = regexp.MustCompile("(?ms)^```[a-z]*\n(.*?)^```$")

// block returns a block of code, counted from 1 in the section with this heading.
func (m manual) block(heading string, number int) (string, error) {
	_, section, found := strings.Cut(m.text, "\n## "+heading+"\n")
	if section, _, _ = strings.Cut(section, "\n## "); found {
		if blocks := codeBlock.FindAllStringSubmatch(section, -1); len(blocks) >= number {
			return blocks[number-1][1], nil
		}
	}
	return "", fmt.Errorf("%s has no block %d in the section %q", m.file, number, heading)
}

// typed is a command in a document, with the output that the document shows.
type typed struct{ host, command, output string }

var prompt = regexp.MustCompile(`^(vm\d|client)[#$] (.*)\n`)

// session reads the commands in a block with prompts.
func session(block string) (all []typed) {
	for line := range strings.Lines(block) {
		if found := prompt.FindStringSubmatch(line); found != nil {
			all = append(all, typed{host: found[1], command: found[2]})
		} else if len(all) > 0 {
			all[len(all)-1].output += line
		}
	}
	return all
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
