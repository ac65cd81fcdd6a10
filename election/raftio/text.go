package raftio

import (
	"net/netip"
	"strings"
	"unicode"
)

// maxWord is the maximum length of an id, a name or a version, in bytes.
const maxWord = 255

// IsWord reports whether text is a valid ID, name or version: 1 to 255 bytes,
// printable and without spaces, so that different values look different.
func IsWord(text string) bool {
	odd := func(r rune) bool {
		return r == unicode.ReplacementChar || unicode.IsSpace(r) || !unicode.IsPrint(r)
	}
	return text != "" && len(text) <= maxWord && !strings.ContainsFunc(text, odd)
}

// IsAddress reports whether text is an IP address and port in canonical form,
// which vipd needs to compare addresses as strings.
func IsAddress(text string) bool {
	a, err := netip.ParseAddrPort(text)
	return err == nil && a.String() == text
}
