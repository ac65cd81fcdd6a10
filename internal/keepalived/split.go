package keepalived

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
)

// splitWords divides text at white space. Single and double quotes group and may begin within a word. A
// backslash protects the next character everywhere; with unescape, the sequence is also resolved.
func splitWords(text string, unescape bool) ([]string, error) {
	var words []string
	var word []byte
	var quote byte
	begun := false
	text += " "
	for text != "" {
		c := text[0]
		length := 1
		switch {
		case c == '\\' && len(text) == 2:
			return nil, errors.New("it ends with a backslash")
		case c == '\\' && unescape:
			c, length = escape(text)
			word = append(word, c)
			begun = true
		case c == '\\':
			word = append(word, text[:2]...)
			begun = true
			length = 2
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
			begun = true
		case quote != 0 || !strings.ContainsRune(" \t\n\v\f\r", rune(c)):
			word = append(word, c)
			begun = true
		case begun:
			beforeZero, _, _ := strings.Cut(string(word), "\x00")
			words = append(words, beforeZero)
			word = nil
			begun = false
		}
		text = text[length:]
	}
	if quote != 0 {
		return nil, errors.New("a " + string(quote) + " in it is not closed")
	}
	return words, nil
}

var numeric = regexp.MustCompile(`^\\(?:x([[:xdigit:]]{1,2})|([0-7]{1,3}))`)

// escape resolves the escape sequence at the start of text, and returns its length.
func escape(text string) (c byte, length int) {
	if m := numeric.FindStringSubmatch(text); m != nil {
		digits := m[1]
		base := 16
		if digits == "" {
			digits = m[2]
			base = 8
		}
		n, _ := strconv.ParseUint(digits, base, 16) // the pattern admits only digits
		return byte(n & 0xff), len(m[0])
	}
	if text[1] == 'c' && len(text) > 3 {
		return text[2] & 0x1f, 3
	}
	if i := strings.IndexByte("abEfnrtv", text[1]); i >= 0 {
		return "\a\b\x1b\f\n\r\t\v"[i], 2
	}
	return text[1], 2
}
