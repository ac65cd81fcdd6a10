package simulate

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// timeline keeps the events of a run, one on each line: seconds of virtual time since its start, the host or part, and
// the event.
type timeline struct {
	began time.Time
	outer *timeline // receives the events of a named group; else nil
	group string    // the name of that group

	mu     sync.Mutex
	events []string
}

func (l *timeline) add(who, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if l.outer != nil {
		l.outer.add(who, "(%s) %s", l.group, text)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, fmt.Sprintf("%14.6f  %-8s  %s\n", time.Since(l.began).Seconds(), who, text))
}

// shownEvents is how many events of a run a test prints.
const shownEvents = 1000

// String returns the last events.
func (l *timeline) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	earlier := max(0, len(l.events)-shownEvents)
	last := strings.Join(l.events[earlier:], "")
	if earlier == 0 {
		return last
	}
	return fmt.Sprintf("%14s  (%d earlier events)\n%s", "…", earlier, last)
}

// whole returns all events.
func (l *timeline) whole() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.events, "")
}

// save writes all events to a new temporary file, and returns a line that names it. A seed does not replay exactly, so
// that file may be the only record of a fault. `make test` removes its temporary directory, and so names another one.
func (l *timeline) save(seed uint64) string {
	f, err := os.CreateTemp(os.Getenv("VIPD_TEST_RESULTS"), fmt.Sprintf("vipd-seed-%d-*.log", seed))
	if err == nil {
		_, err = f.WriteString(l.whole())
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fmt.Sprintf("cannot save the whole timeline: %v\n", err)
	}
	return "the whole timeline is in " + f.Name() + "\n"
}

// logger returns a logger whose lines become events of the host who.
func (l *timeline) logger(who string) *zap.Logger {
	encoder := zapcore.NewConsoleEncoder(zapcore.EncoderConfig{MessageKey: "m", ConsoleSeparator: " "})
	return zap.New(zapcore.NewCore(encoder, zapcore.AddSync(lines{l, who}), zapcore.InfoLevel))
}

type lines struct {
	timeline *timeline
	who      string
}

// Write adds one line of a log.
func (l lines) Write(b []byte) (int, error) {
	l.timeline.add(l.who, "%s", strings.TrimSpace(string(b)))
	return len(b), nil
}
