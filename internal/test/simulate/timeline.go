package simulate

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// timeline keeps the last events of a run.
type timeline struct {
	began time.Time
	outer *timeline // receives the events of a named group; else nil
	group string    // the name of that group

	mu    sync.Mutex
	last  [1000]string
	count int
}

func (l *timeline) add(who, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if l.outer != nil {
		l.outer.add(who, "(%s) %s", l.group, text)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last[l.count%len(l.last)] = fmt.Sprintf("%14.6f  %-8s  %s", time.Since(l.began).Seconds(), who, text)
	l.count++
}

// String returns the events in order, one on each line: seconds of virtual time since the start of
// the run, the host or part, and the event.
func (l *timeline) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var b strings.Builder
	if l.count > len(l.last) {
		fmt.Fprintf(&b, "%14s  (%d earlier events)\n", "…", l.count-len(l.last))
	}
	for i := max(0, l.count-len(l.last)); i < l.count; i++ {
		fmt.Fprintln(&b, l.last[i%len(l.last)])
	}
	return b.String()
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
