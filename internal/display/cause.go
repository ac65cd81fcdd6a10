package display

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// This file picks from a program's output what explains its failure. The result is only for operators, and no decision
// depends on it.

// CauseWidth leaves room, in a reason that the hosts exchange, for the words around a cause.
const CauseWidth = 140

var (
	errorWord   = regexp.MustCompile(`(?i)\b(emerg|alert|crit|critical|fatal|error|panic)\b`)
	warningWord = regexp.MustCompile(`(?i)\b(warn|warning|notice|note)\b`)
	placeInFile = regexp.MustCompile(`/[\w.-]+:\d+\b|\bline \d+`)
)

// Cause returns the last line that blames a line of a file, or else the last that says it is an error, or else the
// last of all. Many programs end with a line that only says that they have failed.
func Cause(output string) string {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	slices.Reverse(lines)
	i := slices.IndexFunc(lines, func(line string) bool { return placeInFile.MatchString(line) && !warningWord.MatchString(line) })
	if i < 0 {
		i = max(0, slices.IndexFunc(lines, errorWord.MatchString))
	}
	return Abridge(lines[i], CauseWidth)
}

// LastLine returns the last line of the output that is not empty.
func LastLine(output string) string {
	output = strings.TrimSpace(output)
	return Abridge(output[strings.LastIndexByte(output, '\n')+1:], CauseWidth)
}

// Abridge cuts a message to width characters. It leaves out the middle, since a message begins with what has failed and
// ends with why. It keeps only whole words, so that a secret can still be recognized and hidden.
func Abridge(message string, width int) string {
	message = strings.TrimSpace(message)
	if utf8.RuneCountInString(message) <= width {
		return message
	}
	words := strings.Fields(message)
	room := width - 1
	takes := func(word string, reserve int) bool {
		needed := utf8.RuneCountInString(word) + 1
		if needed > room-reserve {
			return false
		}
		room -= needed
		return true
	}
	head := 0
	for head < len(words) && takes(words[head], 2*width/3) {
		head++
	}
	tail := len(words)
	for tail > head && takes(words[tail-1], 0) {
		tail--
	}
	for head < tail && takes(words[head], 0) { // a long word at the end has left room
		head++
	}
	if head == tail { // only white space was too much
		return strings.Join(words, " ")
	}
	return strings.Join(slices.Concat(words[:head], []string{"…"}, words[tail:]), " ")
}
