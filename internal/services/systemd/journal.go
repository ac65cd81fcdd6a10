package systemd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/program"
)

// This file finds the line in the journal that explains why a unit has failed, so that the status can show it instead
// of a bare exit code. These are called the unit's words. They are only for operators, and no decision depends on them.

const (
	// journalTimeout limits how long a failover waits for the words of a unit.
	journalTimeout = 500 * time.Millisecond
	// wordsAge is how long before the failure of a unit a line may have been logged to explain it.
	wordsAge = 2 * time.Second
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
	return display.Cause(log.String())
}
