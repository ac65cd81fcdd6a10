package keepalived

import (
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/keepalived/syntax"
)

// statement is a statement of the source with what became of it. Lookups return a missing statement
// instead of nil; its fate is never reported.
type statement struct {
	syntax.Statement
	block  []*statement
	opaque bool // the report does not list its block
	outcome
}

func statementsOf(block []*syntax.Statement) []*statement {
	all := make([]*statement, 0, len(block))
	for _, s := range block {
		all = append(all, &statement{Statement: *s, block: statementsOf(s.Block)})
	}
	return all
}

func (s *statement) keyword() string { return s.Words[0] }

func (s *statement) missing() bool { return s.At.Line == 0 }

// all returns the statements in the block that begin with one of the keywords.
func (s *statement) all(keywords ...string) (found []*statement) {
	for _, in := range s.block {
		if slices.Contains(keywords, in.keyword()) {
			found = append(found, in)
		}
	}
	return found
}

// items returns the lines in all lists with one of the keywords.
func (s *statement) items(keywords ...string) (found []*statement) {
	for _, list := range s.all(keywords...) {
		found = append(found, list.block...)
	}
	return found
}

// last returns the statement with a keyword of which keepalived uses the last.
func (s *statement) last(keyword string) *statement {
	found := s.all(keyword)
	slices.Reverse(found)
	return prevailing(keyword, found)
}

// first returns the statement with a keyword of which keepalived uses the first.
func (s *statement) first(keyword string) *statement { return prevailing(keyword, s.all(keyword)) }

// prevailing returns the first of found, and drops the others.
func prevailing(keyword string, found []*statement) *statement {
	if len(found) == 0 {
		return &statement{Words: []string{keyword}}
	}
	for _, other := range found[1:] {
		if other.fate != Dropped {
			other.dropped("keepalived uses the %s in %s", keyword, found[0].where())
		}
	}
	return found[0]
}

// value returns the first word after the keyword, or "".
func (s *statement) value() string { return s.after(s.keyword()) }

// after returns the word that follows another word, or "".
func (s *statement) after(word string) string {
	if i := slices.Index(s.Words, word); i >= 0 && i+1 < len(s.Words) {
		return s.Words[i+1]
	}
	return ""
}

func (s *statement) has(word string) bool { return slices.Contains(s.Words[1:], word) }

// enabled reports whether a switch is present and not turned off.
func (s *statement) enabled() bool {
	return !s.missing() && !slices.Contains([]string{"false", "off", "no"}, s.value())
}

// number returns the value, limited to a range; fallback if it is missing or not a number.
func (s *statement) number(least, most, fallback int) int {
	if s.missing() {
		return fallback
	}
	n, err := strconv.Atoi(s.value())
	if err != nil {
		s.changed("%d, because %q is not a whole number", fallback, s.value()).review()
		return fallback
	}
	limited := min(max(n, least), most)
	if limited != n {
		s.changed("%d, because vipd allows %d to %d", limited, least, most).review()
	}
	return limited
}

// seconds is number for a time of up to an hour.
func (s *statement) seconds(least, fallback time.Duration) time.Duration {
	const most = time.Hour
	if s.missing() {
		return fallback
	}
	n, err := strconv.ParseFloat(s.value(), 64)
	if err != nil || math.IsNaN(n) {
		s.changed("%s, because %q is not a number of seconds", config.FormatDuration(fallback), s.value()).review()
		return fallback
	}
	d := time.Duration(min(max(n, 0), most.Seconds()+1)*1000+0.5) * time.Millisecond
	limited := min(max(d, least), most)
	if limited != d {
		s.changed("%s, because vipd allows %s to %s", config.FormatDuration(limited), config.FormatDuration(least), config.FormatDuration(most)).review()
	}
	return limited
}

// where returns the base name of the file and the line.
func (s *statement) where() string {
	return printable(fmt.Sprintf("%s:%d", filepath.Base(s.At.File), s.At.Line))
}

// comment names the place of the statement in a vipd.yaml.
func (s *statement) comment() string {
	if s.missing() {
		return ""
	}
	return "# " + s.where()
}

// printable replaces what is not printable: a file name may contain a line break.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '_'
		}
		return r
	}, text)
}
