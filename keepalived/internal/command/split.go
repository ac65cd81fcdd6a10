package command

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
)

// split divides text at white space. Single and double quotes group and may begin within a word. A
// backslash protects the next character everywhere; with unescape, the sequence is also resolved.
func split(text string, unescape bool) ([]string, error) {
	var words []string
	var word []byte
	var quote byte
	begun := false
	for text += " "; text != ""; {
		c, length := text[0], 1
		switch {
		case c == '\\' && len(text) == 2:
			return nil, errors.New("it ends with a backslash")
		case c == '\\' && unescape:
			c, length = escape(text)
			word, begun = append(word, c), true
		case c == '\\':
			word, begun, length = append(word, text[:2]...), true, 2
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote, begun = c, true
		case quote != 0 || !strings.ContainsRune(" \t\n\v\f\r", rune(c)):
			word, begun = append(word, c), true
		case begun:
			beforeZero, _, _ := strings.Cut(string(word), "\x00")
			words, word, begun = append(words, beforeZero), nil, false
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
		digits, base := m[1], 16
		if digits == "" {
			digits, base = m[2], 8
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
