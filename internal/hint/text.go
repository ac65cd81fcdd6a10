package hint

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Quote returns word as one argument of a shell command, so that the command in a hint can be pasted.
// Characters that a terminal would interpret are escaped in the $'…' form of POSIX.1-2024.
func Quote(word string) string {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_@%+=:,./-", r)
	}
	unprintable := func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }
	switch {
	case word != "" && !strings.ContainsFunc(word, special):
		return word
	case !strings.ContainsFunc(word, unprintable):
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	var escaped strings.Builder
	for _, b := range []byte(word) {
		if b < ' ' || b > '~' || b == '\'' || b == '\\' {
			fmt.Fprintf(&escaped, `\%03o`, b)
		} else {
			escaped.WriteByte(b)
		}
	}
	return "$'" + escaped.String() + "'"
}

// Lookalike returns the ASCII character in whose place a Chinese or Japanese input method, or a word
// processor, types r. It returns false if there is none.
func Lookalike(r rune) (ascii rune, ok bool) {
	if r >= '！' && r <= '～' { // the full-width forms are in ASCII order
		return r - '！' + '!', true
	}
	for _, row := range []string{`"“”„«»「」`, `'‘’‚´`, "-‐‑‒–—―−", ".。｡", ",、", ":∶︰", "[【", "]】"} {
		if r > unicode.MaxASCII && strings.ContainsRune(row, r) {
			return rune(row[0]), true
		}
	}
	return 0, false
}

// Nearest returns the candidate that a word most likely misspells, with at most one wrong letter in
// three.
func Nearest(word string, candidates []string) (string, bool) {
	best := len(word)/3 + 1
	found := ""
	for _, candidate := range candidates {
		if d := distance(strings.ToLower(word), candidate); d < best && d <= max(1, len(candidate)/3) {
			best = d
			found = candidate
		}
	}
	return found, found != ""
}

// distance returns the Levenshtein distance between a and b. If a is much
// longer than b, it just returns a large number.
func distance(a, b string) int {
	if len(a) > 2*len(b)+2 {
		return len(a)
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			replace := diagonal
			if a[i] != b[j] {
				replace++
			}
			diagonal = row[j+1]
			row[j+1] = min(replace, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
