package display

import (
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// NameWidth is how many characters of a member's name are shown. With -o json names are not cut.
const NameWidth = 24

// Since returns the time t, and how long ago that is.
func Since(t, now time.Time) string {
	if t.IsZero() {
		return "an unknown time"
	}
	return fmt.Sprintf("%s (%s)", Clock(t, now), Span(now.Sub(t)))
}

// Fit cuts text to width characters, and marks the cut.
func Fit(text string, width int) string {
	if utf8.RuneCountInString(text) <= width {
		return text
	}
	return string([]rune(text)[:width-1]) + "…"
}

// Wrap breaks text between words into lines of at most width characters. All lines but the first
// begin with indent. A command in backticks is neither broken nor cut, so that it can be copied; its line may be longer.
func Wrap(text string, width int, indent string) []string {
	var lines []string
	line := ""
	for _, word := range words(text) {
		switch {
		case line == "":
			line = word
		case utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) <= width:
			line += " " + word
		default:
			lines = append(lines, fitProse(line, width))
			line = indent + word
		}
	}
	return append(lines, fitProse(line, width))
}

// command matches a command in backticks. A longer text between two is rather a program's output.
const command = "`[^`\\s][^`]{0,199}`"

var (
	commands = regexp.MustCompile(command)
	oneWord  = regexp.MustCompile(`(?:` + command + `|\S)+`)
)

// words splits text at the spaces outside of commands.
func words(text string) []string {
	return oneWord.FindAllString(strings.Join(strings.Fields(text), " "), -1)
}

// fitProse is [Fit] with room for the line's command. A line that is too long has only one word.
func fitProse(line string, width int) string {
	return Fit(line, width+utf8.RuneCountInString(commands.FindString(line)))
}

// Plural returns a number and its noun.
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Name returns the name of a member for a text; "nobody" if it is empty.
func Name(name string) string {
	if name == "" {
		return "nobody"
	}
	return Fit(Plain(name), NameWidth)
}

// Clock formats t in the zone of now: the time of day, with the date if t is on
// another day.
func Clock(t, now time.Time) string {
	t = t.In(now.Location())
	switch {
	case t.IsZero():
		return "an unknown time"
	case t.Format(time.DateOnly) == now.Format(time.DateOnly):
		return t.Format(time.TimeOnly)
	}
	return t.Format("2006-01-02 15:04")
}

// Plain sanitizes text for a terminal or a browser. White space becomes a plain
// space, and every other unprintable character, including bidirectional
// overrides, a question mark.
func Plain(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return '?'
		}
		return r
	}, text)
}

// Span formats a duration with at most two units, for warnings and the status.
func Span(d time.Duration) string {
	d = max(d, 0)
	switch {
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Truncate(100*time.Millisecond).Seconds())
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h %d min", int(d.Hours()), int(d.Minutes())%60)
	default:
		return fmt.Sprintf("%d days", int(d.Hours())/24)
	}
}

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
