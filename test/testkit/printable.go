package testkit

import (
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

// Printable fails the test if a terminal would obey some of a text in place of printing it.
func Printable(t *testing.T, text string) {
	t.Helper()
	if !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }) {
		t.Errorf("a terminal would obey %q", text)
	}
}
