package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/vipd/vipd/internal/hint"
)

// checkCharacters rejects invalid UTF-8, control characters and, outside comments,
// characters that look like a space but would become part of a word. Each wrong
// character is reported once.
func (p parser) checkCharacters() bool {
	reported := make(map[rune]bool)
	for i, line := range p.lines {
		column := 0
		comment := false
		last := ' '
		for offset, c := range line {
			column++
			comment = comment || (c == '#' && (last == ' ' || last == '\t'))
			last = c
			if message, advice := badCharacter(c, line[offset:], comment); message != "" && !reported[c] {
				p.refuseAt(position{i + 1, column}, advice, "%s", message)
				reported[c] = true
			}
		}
	}
	return len(reported) == 0
}

func badCharacter(c rune, rest string, comment bool) (message, advice string) {
	switch {
	case c == utf8.RuneError && !strings.HasPrefix(rest, "\uFFFD"):
		return fmt.Sprintf("the byte 0x%02x is not UTF-8 text", rest[0]), "save the file as UTF-8"
	case c == 0:
		return "a zero byte is not text", "save the file as UTF-8"
	case c == '\t':
		return "", ""
	case unicode.IsControl(c), c == '\u2028', c == '\u2029', c == '\uFFFE', c == '\uFFFF':
		return fmt.Sprintf("the control character U+%04X is not text", c), "delete the character and retype the line"
	case !comment && c > unicode.MaxASCII && (unicode.IsSpace(c) || unicode.Is(unicode.Cf, c)):
		return fmt.Sprintf("U+%04X looks like a space (or like nothing) but is another character", c),
			"replace it with a plain space, or delete it, everywhere in the file"
	}
	return "", ""
}

// lookalike is a character that an input method or a word processor has probably put in place of an
// ASCII character.
type lookalike struct {
	at          position
	char, ascii rune
	certain     bool // it is a mistake even if the file is otherwise valid
}

// blameLookalikes replaces the problems of a file with the lookalike characters that cause them. The
// parser reports such a character as something else, often on another line. parsed says that the file is
// valid YAML. Lookalikes on lines without a problem may be intended, as in a path or in http.body.
func (r *reader) blameLookalikes(parsed bool) {
	faulty := make(map[int]bool)
	for _, p := range r.problems {
		faulty[p.Line] = true
	}
	var blamed []Problem
	reported := make(map[rune]bool)
	for i, line := range r.lines {
		found, ok := firstLookalike(line, i+1)
		unintended := found.certain || faulty[i+1] || !parsed
		if ok && unintended && !reported[found.char] {
			reported[found.char] = true
			blamed = append(blamed, r.problem(found.at,
				fmt.Sprintf("type %c instead, here and on other lines; if you mean %c, put the value in plain quotes",
					found.ascii, found.char),
				fmt.Sprintf("%c (U+%04X) looks like %c but is another character", found.char, found.char, found.ascii)))
		}
	}
	if len(blamed) > 0 {
		r.problems = blamed
	}
}

var (
	// valueStart matches a line up to where a value or an item of a list begins.
	valueStart = regexp.MustCompile(`(?:^\s*-\s|\w:\s|[\[,])\s*$`)
	// commandLine matches a line up to an argument of a command.
	commandLine = regexp.MustCompile(`\b(?:script|notify|master|backup|fault|stop|prepare|fence|event): .*[ ,]$`)
	bodyKey     = regexp.MustCompile(`\bbody:`)
)

// firstLookalike returns the first lookalike outside quotes and comments. Punctuation after a letter
// that is not ASCII belongs to that text.
func firstLookalike(line string, number int) (lookalike, bool) {
	var quote rune
	column := 0
	last := ' '
	for offset, c := range line {
		column++
		ascii, similar := hint.Lookalike(c)
		switch {
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case (c == '"' || c == '\'') && strings.ContainsRune(" \t[{,", last):
			quote = c
		case c == '#' && (last == ' ' || last == '\t'):
			return lookalike{}, false
		case similar && (last <= unicode.MaxASCII || !unicode.IsLetter(last)):
			before := line[:offset]
			after := line[offset+utf8.RuneLen(c):]
			quotesValue := slices.Contains([]rune{'"', '\''}, ascii) && valueStart.MatchString(before)
			beginsOption := ascii == '-' && commandLine.MatchString(before) && after != "" && after[0] != ' '
			beginsComment := ascii == '#' && last == ' '
			return lookalike{position{number, column}, c, ascii, (quotesValue || beginsOption || beginsComment) && !bodyKey.MatchString(before)}, true
		}
		last = c
	}
	return lookalike{}, false
}
