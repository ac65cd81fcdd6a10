package journal

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/vipd/vipd/internal/display"
)

// Config sets the log's level, format and destination.
type Config struct {
	Level zapcore.LevelEnabler
	JSON  *atomic.Bool // write JSON lines; may change at run time; nil means text
	// Stream is JOURNAL_STREAM, see [Reads].
	Stream string
	// Socket is the path of journald's native socket, normally [Socket].
	Socket string
}

// Open returns a non-blocking logger and its sink, which the caller must close.
// If out is connected to journald, entries are sent natively, with searchable
// fields. If that fails, they go to out with a priority prefix (sd-daemon(3))
// and without a timestamp, which the journal adds.
func Open(out io.Writer, c Config) (*zap.Logger, *Sink) {
	f := newForm(c.JSON, Reads(out, c.Stream))
	lines := newSink(out, c.Socket, f)
	return zap.New(core{LevelEnabler: c.Level, form: f, lines: lines}, zap.ErrorOutput(lines)), lines
}

// core hands the entries of a logger to the sink.
type core struct {
	zapcore.LevelEnabler
	form  formatter
	with  []zapcore.Field // the fields added to every entry
	lines *Sink
}

// With implements [zapcore.Core].
func (c core) With(fields []zapcore.Field) zapcore.Core {
	c.with = slices.Concat(c.with, fields)
	return c
}

// Check implements [zapcore.Core].
func (c core) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if !c.Enabled(e.Level) {
		return checked
	}
	return checked.AddCore(e, c)
}

// Write implements [zapcore.Core]. It never blocks.
func (c core) Write(e zapcore.Entry, fields []zapcore.Field) error {
	l, err := c.form.line(e, slices.Concat(c.with, fields))
	if err == nil {
		c.lines.add(l)
	}
	return err
}

// Sync implements [zapcore.Core]. It does nothing, because waiting for the log
// could block forever. See [Sink.Close].
func (core) Sync() error { return nil }

// line is a line of the log.
type line struct {
	text  string // without the timestamp, so that repeats can be detected
	whole string // text, with the time or the priority
	entry []byte // for the socket of journald; nil if journald does not read the log
}

// formatter formats lines.
type formatter struct {
	text, object zapcore.Encoder
	json         *atomic.Bool // see [Config]
	journald     bool
}

const timeLayout = "2006-01-02T15:04:05.000Z07:00"

func newForm(json *atomic.Bool, journald bool) formatter {
	c := zapcore.EncoderConfig{
		MessageKey:       "message",
		LevelKey:         "level",
		EncodeLevel:      zapcore.CapitalLevelEncoder,
		EncodeTime:       zapcore.TimeEncoderOfLayout(timeLayout),
		EncodeDuration:   zapcore.StringDurationEncoder,
		ConsoleSeparator: " ",
	}
	text := zapcore.NewConsoleEncoder(c)
	c.EncodeLevel = zapcore.LowercaseLevelEncoder
	return formatter{text, zapcore.NewJSONEncoder(c), json, journald}
}

func (f formatter) line(e zapcore.Entry, fields []zapcore.Field) (line, error) {
	json := f.json != nil && f.json.Load()
	encoder := f.text
	if json {
		encoder = f.object
	}
	encoded, err := encoder.EncodeEntry(e, fields)
	if err != nil {
		return line{}, err
	}
	defer encoded.Free()
	text := display.EscapeJSON(encoded.String())
	switch now := e.Time.Format(timeLayout); {
	case f.journald:
		return line{text, fmt.Sprintf("<%d>%s", priority(e.Level), text), nativeEntry(e, text, fields)}, nil
	case json:
		return line{text, fmt.Sprintf(`{"time":%q,%s`, now, text[1:]), nil}, nil
	default:
		return line{text, now + " " + text, nil}, nil
	}
}

// own formats a line that the log itself emits.
func (f formatter) own(level zapcore.Level, message string, fields ...zapcore.Field) line {
	l, _ := f.line(zapcore.Entry{Level: level, Time: time.Now(), Message: message}, fields) // numbers and strings always encode
	return l
}

// ErrorPriority is the start of an error line for journald.
const ErrorPriority = "<3>"

// priority returns the syslog(3) priority of a level.
func priority(l zapcore.Level) int {
	switch {
	case l >= zapcore.DPanicLevel:
		return 2
	case l == zapcore.ErrorLevel:
		return 3
	case l == zapcore.WarnLevel:
		return 4
	case l == zapcore.InfoLevel:
		return 6
	default:
		return 7
	}
}

// Reads reports whether out is connected to journald. journalStream is
// JOURNAL_STREAM, which holds the device and inode of the journal's stream
// (systemd.exec(5)). A process may have inherited the variable although its
// output goes elsewhere.
func Reads(out io.Writer, journalStream string) bool {
	file, ok := out.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	device, inode, _ := strings.Cut(journalStream, ":")
	return ok && device == strconv.FormatUint(stat.Dev, 10) && inode == strconv.FormatUint(stat.Ino, 10)
}
