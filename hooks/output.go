package hooks

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/program"
)

const (
	lineLimit  = 1024 // bytes of a line that are logged
	linesLimit = 1000 // lines of one call that are logged
)

// output copies what the script writes into the log.
type output struct {
	reader, writer *os.File
	ended          chan struct{} // closed when no process can write any more
	last           string        // the last line that was logged; read only after ended is closed
}

// pipeSize is the default maximum pipe size for an unprivileged process, in
// bytes (fs.pipe-max-size, pipe(7)).
const pipeSize = 1 << 20

// newOutput creates a pipe whose write end is also open for reading. A service
// that the script leaves running therefore counts as a reader and gets no
// SIGPIPE when this process dies; its output then stays in the pipe.
func newOutput() (*output, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	if both, err := os.OpenFile(fmt.Sprintf("/proc/self/fd/%d", w.Fd()), os.O_RDWR, 0); err == nil { // without /proc it is an ordinary pipe
		_ = w.Close()
		w = both
	}
	_, _ = unix.FcntlInt(w.Fd(), unix.F_SETPIPE_SZ, pipeSize)
	return &output{reader: r, writer: w, ended: make(chan struct{})}, nil
}

// follow closes this process's write end and starts logging the output.
//
// If the script leaves a process running that holds the pipe, the goroutine
// outlives the call and keeps reading, so that the process neither blocks nor
// gets SIGPIPE. It ends when the process closes the pipe.
func (o *output) follow(log *zap.Logger) {
	_ = o.writer.Close()
	go func() {
		defer close(o.ended)
		defer o.reader.Close()
		o.last = logLines(o.reader, log)
	}()
}

// finish waits for the output to end and returns its last line, or "" if that
// takes longer than [program.OutputGrace]. Call it after the script has exited.
func (o *output) finish() (last string) {
	select {
	case <-o.ended:
		return o.last
	case <-time.After(program.OutputGrace):
		return ""
	}
}

// logLines reads r until r ends, and logs the first linesLimit lines. It returns the last of these
// that is not empty.
func logLines(r io.Reader, log *zap.Logger) (last string) {
	lines := bufio.NewReaderSize(r, lineLimit)
	for n := 0; n < linesLimit; n++ {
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
