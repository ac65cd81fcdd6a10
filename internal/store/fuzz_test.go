package store

import (
	"strings"
	"testing"
)

// ParseToken accepts only the text that Text writes, apart from line breaks, which base64 skips.
func FuzzParseToken(f *testing.F) {
	f.Add(NewToken([32]byte{1}).Text())
	f.Add(tokenPrefix)
	unwrap := strings.NewReplacer("\r", "", "\n", "")
	f.Fuzz(func(t *testing.T, text string) {
		if token, err := ParseToken(text); err == nil && token.Text() != unwrap.Replace(text) {
			t.Errorf("%q was read as %q", text, token.Text())
		}
	})
}
