package display

import (
	"fmt"
	"strings"
	"unicode"
)

// EscapeJSON replaces the characters that JSON encoders leave alone and terminals obey with \u escapes:
// the C1 controls, and those that reverse the direction of text. Valid JSON keeps its value.
func EscapeJSON(text string) string {
	obeyed := func(r rune) bool {
		return r >= unicode.MaxASCII && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r))
	}
	if !strings.ContainsFunc(text, obeyed) {
		return text
	}
	var escaped strings.Builder
	for _, r := range text {
		if obeyed(r) {
			fmt.Fprintf(&escaped, `\u%04x`, r)
		} else {
			escaped.WriteRune(r)
		}
	}
	return escaped.String()
}
