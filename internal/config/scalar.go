package config

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/internal/hint"
)

// text returns the text of a scalar as written in the file, so that a number may serve as a name.
// ok is false if there is no scalar.
func (r *reader) text(v value) (text string, ok bool) {
	if !r.given(v) {
		return "", false
	}
	if v.node.Kind != yaml.ScalarNode {
		r.wrongKind(v)
		return "", false
	}
	return v.node.Value, true
}

// boolean reads true or false, but not YAML 1.1's yes, no, on and off. A
// missing key yields the default.
func (r *reader) boolean(v value, fallback bool) bool {
	switch text, ok := r.text(v); {
	case !ok:
		return fallback
	case !isBoolean(v.node):
		r.wrongKind(v)
		return fallback
	default:
		return strings.EqualFold(text, "true")
	}
}

// isBoolean reports whether n is true or false. It may be in quotes, as templates render computed values.
func isBoolean(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && slices.Contains([]string{"true", "True", "TRUE", "false", "False", "FALSE"}, n.Value)
}

// choice reads one of the given words. If the key is missing, choice returns the first word.
func (r *reader) choice(v value, words ...string) string {
	text, ok := r.text(v)
	if !ok {
		return words[0]
	}
	if slices.Contains(words, text) {
		return text
	}
	last := len(words) - 1
	advice := "write " + strings.Join(words[:last], ", ") + " or " + words[last]
	if word, ok := hint.Nearest(text, words); ok {
		advice = fmt.Sprintf("did you mean %s?", word)
	}
	r.refuse(v, advice, "%s is not %s", quote(text), keyAt(v.path).kind)
	return words[0]
}

// count reads an integer from 1 to the given maximum. A missing key yields 1.
func (r *reader) count(v value, most int) int { return r.number(v, 1, intRange{1, most}) }

// intRange is an inclusive range of integers.
type intRange struct{ min, max int }

// number reads an integer, with or without quotes. A missing key yields the default.
func (r *reader) number(v value, fallback int, allowed intRange) int {
	text, ok := r.text(v)
	if !ok {
		return fallback
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		r.wrongKind(v)
		return fallback
	}
	if n < allowed.min || n > allowed.max {
		r.refuse(v, fmt.Sprintf("write a number from %d to %d", allowed.min, allowed.max), "%d is out of range", n)
		return fallback
	}
	return n
}

// durationRange is an inclusive range of durations.
type durationRange struct{ min, max time.Duration }

func (s durationRange) String() string { return FormatDuration(s.min) + " to " + FormatDuration(s.max) }

// unitHint offers the valid durations that a number without a unit may stand for.
func (s durationRange) unitHint(number string) string {
	for _, units := range [][]string{{"ms", "s"}, {"m"}, {"h"}} {
		var valid []string
		for _, unit := range units {
			if d, err := time.ParseDuration(number + unit); err == nil && d >= s.min && d <= s.max {
				valid = append(valid, number+unit)
			}
		}
		if len(valid) > 0 {
			return "write " + strings.Join(valid, " or ")
		}
	}
	return "write a duration from " + s.String()
}

// duration reads a duration in the syntax of [time.ParseDuration]. A missing
// key yields the default.
func (r *reader) duration(v value, fallback time.Duration, allowed durationRange) time.Duration {
	text, ok := r.text(v)
	if !ok {
		return fallback
	}
	d, err := time.ParseDuration(text)
	switch {
	case err != nil && plainNumber.MatchString(text):
		r.refuse(v, allowed.unitHint(text), "%s has no unit", text)
	case err != nil:
		r.refuse(v, "write a number and a unit (ms, s, m, h), for example "+keyAt(v.path).assignment(),
			"%s is not a duration", quote(text))
	case d < allowed.min:
		r.refuse(v, "write a duration from "+allowed.String(), "%s is shorter than %s", text, FormatDuration(allowed.min))
	case d > allowed.max:
		r.refuse(v, "write a duration from "+allowed.String(), "%s is longer than %s", text, FormatDuration(allowed.max))
	default:
		return d
	}
	return fallback
}

var plainNumber = regexp.MustCompile(`^[-+]?\d*\.?\d+$`)

// FormatDuration formats d as it would be written in the file: 2m, not 2m0s.
func FormatDuration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// path reads an absolute path. A missing key yields the default.
func (r *reader) path(v value, fallback string) string {
	text, ok := r.text(v)
	if !ok {
		return fallback
	}
	if problem := badPath(text); problem != "" {
		r.refuse(v, "write, for example, "+keyAt(v.path).assignment(), "%s %s", quote(text), problem)
		return fallback
	}
	return filepath.Clean(text)
}

// badPath returns why text is not a valid path, or "" if it is.
func badPath(text string) string {
	switch {
	case strings.ContainsRune(text, 0):
		return "contains a zero byte"
	case !filepath.IsAbs(text):
		return "is not an absolute path"
	case filepath.Clean(text) == "/":
		return "is the root of the file system"
	}
	return ""
}

// maxSocketPath is the length of sun_path without the final zero byte (unix(7)).
const maxSocketPath = 107

// socket reads a path that fits into sun_path.
func (r *reader) socket(v value, fallback string) string {
	path := r.path(v, fallback)
	if len(path) > maxSocketPath {
		r.refuse(v, "write a shorter path, for example socket: /run/vipd/vipd.sock",
			"%s is %d bytes long, and a socket's path may have %d", quote(path), len(path), maxSocketPath)
	}
	return path
}
