package systemd

import (
	"context"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/program"
)

const (
	// journalTimeout limits how long a failover waits for the words of a unit.
	journalTimeout = 500 * time.Millisecond
	// maxWords is in characters.
	maxWords = 140
)

// lastWords returns the last error line that the processes of a unit have logged in its last run, or "". It asks
// journalctl, since the journal's library needs cgo.
func (c *conn) lastWords(ctx context.Context, unit string) string {
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	id, err := property[[]byte](ctx, c, unitPath(unit), "Unit", "InvocationID")
	if err != nil || len(id) == 0 {
		return ""
	}
	var log strings.Builder
	p, err := program.Start(program.Command{Argv: []string{"/bin/journalctl", "--quiet", "--output=cat", "--lines=20", "_SYSTEMD_INVOCATION_ID=" + hex.EncodeToString(id)}}, &log)
	if err != nil || p.Wait(ctx, journalTimeout) != nil {
		return ""
	}
	return errorLine(log.String())
}

var errorWord = regexp.MustCompile(`(?i)\b(emerg|alert|crit|critical|fatal|error|panic)\b`)

// errorLine returns the last line that says it is an error, or else the last line.
func errorLine(log string) string {
	lines := strings.Split(strings.TrimSpace(log), "\n")
	slices.Reverse(lines)
	line := []rune(strings.TrimSpace(lines[max(0, slices.IndexFunc(lines, errorWord.MatchString))]))
	if len(line) > maxWords {
		return string(line[:maxWords]) + "…"
	}
	return string(line)
}
