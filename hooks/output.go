package hooks

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"strings"

	"go.uber.org/zap"
)

const (
	lineLimit  = 1024 // bytes of a line that are logged
	linesLimit = 1000 // lines of one call that are logged
)

// logLines reads r until r ends, and logs the first linesLimit lines. It returns the last of these
// that is not empty.
func logLines(r io.Reader, log *zap.Logger) (last string) {
	lines := bufio.NewReaderSize(r, lineLimit)
	for range linesLimit {
		line, err := readLine(lines)
		if line != "" || err == nil {
			log.Info("hook output", zap.String("line", line))
			last = cmp.Or(strings.TrimSpace(line), last)
		}
		if err != nil {
			return last
		}
	}
	if _, err := lines.Peek(1); err == nil {
		log.Warn("hook output dropped from here on", zap.Int("lines", linesLimit))
		_, _ = io.Copy(io.Discard, lines)
	}
	return last
}

// readLine reads a line of any length and returns it as valid UTF-8 without the
// newline, truncated to lineLimit bytes and " ...". A final line without a
// newline is returned together with the error.
func readLine(r *bufio.Reader) (line string, err error) {
	b, err := r.ReadSlice('\n')
	line = strings.ToValidUTF8(strings.TrimRight(string(b), "\r\n"), "\uFFFD")
	if errors.Is(err, bufio.ErrBufferFull) {
		line += " ..."
	}
	for errors.Is(err, bufio.ErrBufferFull) {
		_, err = r.ReadSlice('\n')
	}
	return line, err
}
