package systemd

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/program"
)

// This file finds the line in the journal that explains why a unit has failed, so that the status can show it instead
// of a bare exit code. These are called the unit's words. They are only for operators, and no decision depends on them.

const (
	// journalTimeout limits how long a failover waits for the words of a unit.
	journalTimeout = 500 * time.Millisecond
	// wordsAge is how long before the failure of a unit a line may have been logged to explain it.
	wordsAge = 2 * time.Second
	// maxWords is in characters.
	maxWords = 140
)

// wordsBefore returns the line that explains why a unit has just failed, or was restarted. A unit that has failed
// right after its start is not blamed for the lines of its previous run.
func (c *conn) wordsBefore(ctx context.Context, unit string, failed bool) string {
	since := time.Now().Add(-wordsAge)
	if micros, err := property[uint64](ctx, c, unitPath(unit), "Unit", "InactiveExitTimestamp"); err == nil && failed {
		if started := time.UnixMicro(int64(micros)); started.After(since) { //nolint:gosec // a time of day
			since = started
		}
	}
	return lastWords(ctx, unit, since)
}

// lastWords returns the last error line that the processes of a unit have logged since a time, or "". It asks
// journalctl, since the journal's library needs cgo.
func lastWords(ctx context.Context, unit string, since time.Time) string {
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	var log strings.Builder
	from := fmt.Sprintf("--since=@%d.%06d", since.Unix(), since.Nanosecond()/1000)
	p, err := program.Start(program.Command{Argv: []string{"/bin/journalctl", "--quiet", "--output=cat", "--lines=40", from, "_SYSTEMD_UNIT=" + unit}}, &log)
	if err != nil || p.Wait(ctx, journalTimeout) != nil {
		return ""
	}
	return errorLine(log.String())
}

var (
	errorWord   = regexp.MustCompile(`(?i)\b(emerg|alert|crit|critical|fatal|error|panic)\b`)
	warningWord = regexp.MustCompile(`(?i)\b(warn|warning|notice|note)\b`)
	placeInFile = regexp.MustCompile(`/[\w.-]+:\d+\b|\bline \d+`)
)

// errorLine returns the last line that blames a line of a file, or else the last that says it is an error, or else the
// last of all.
func errorLine(log string) string {
	lines := strings.Split(strings.TrimSpace(log), "\n")
	slices.Reverse(lines)
	i := slices.IndexFunc(lines, func(line string) bool { return placeInFile.MatchString(line) && !warningWord.MatchString(line) })
	if i < 0 {
		i = max(0, slices.IndexFunc(lines, errorWord.MatchString))
	}
	line := []rune(strings.TrimSpace(lines[i]))
	if len(line) > maxWords {
		return string(line[:maxWords]) + "…"
	}
	return string(line)
}
