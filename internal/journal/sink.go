package journal

import (
	"io"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
)

const (
	queueLength  = 1024        // maximum number of queued lines
	maxLineBytes = 16 << 10    // maximum bytes per line; the rest is cut
	flushTimeout = time.Second // how long Close waits for the last lines
)

// Sink queues lines for a writer that may hang, such as a full pipe or a
// stopped journald. Writing to the Sink never blocks. While the queue is full,
// new lines are dropped and counted, and their number is logged once the writer
// recovers. The Sink also suppresses repeated lines; see [repeats].
type Sink struct {
	out     io.Writer
	journal journald
	form    formatter
	repeats repeats
	lines   chan line
	dropped atomic.Uint64
	last    atomic.Pointer[[]byte] // see Last
	ending  chan struct{}
	ended   chan struct{}
}

// newSink returns a sink that works until Close. Lines with an entry go to journald's socket, and to
// out if that fails. All others go to out. f is the form of the lines that the sink adds.
func newSink(out io.Writer, socket string, f formatter) *Sink {
	s := &Sink{
		out:     out,
		journal: journald{socket: socket},
		form:    f,
		repeats: repeats{form: f},
		lines:   make(chan line, queueLength),
		ending:  make(chan struct{}),
		ended:   make(chan struct{}),
	}
	go s.run()
	return s
}

// add never blocks.
func (s *Sink) add(l line) {
	select {
	case s.lines <- line{cut(l.text), cut(l.whole), l.entry}:
	default:
		s.dropped.Add(1)
	}
}

func cut(text string) string {
	if len(text) <= maxLineBytes {
		return text
	}
	return text[:maxLineBytes] + "…\n"
}

// Write accepts zap's internal error messages. It never blocks or fails.
func (s *Sink) Write(text []byte) (int, error) {
	s.add(line{text: string(text), whole: string(text)})
	return len(text), nil
}

// Sync does nothing, like the logger's Sync.
func (s *Sink) Sync() error { return nil }

// Dropped returns the number of lines lost so far.
func (s *Sink) Dropped() uint64 { return s.dropped.Load() }

// Last sets a text of any length to be written after the last line.
func (s *Sink) Last(text []byte) { s.last.Store(&text) }

// Close flushes the queued lines, for at most a second. Lines written later are
// lost.
func (s *Sink) Close() {
	close(s.ending)
	select {
	case <-s.ended:
	case <-time.After(flushTimeout):
	}
}

func (s *Sink) run() {
	defer close(s.ended)
	defer s.journal.close()
	var told uint64
	for {
		l, ok := s.next()
		if !ok {
			break
		}
		if !s.put(s.repeats.take(l, time.Now())) {
			continue
		}
		if lost := s.Dropped(); lost > told {
			missing := s.form.own(zap.WarnLevel, "log lines were lost: they were not read fast enough", zap.Uint64("lines", lost-told))
			if s.deliver(missing) == nil {
				told = lost
			}
		}
	}
	s.put(s.repeats.rest())
	if last := s.last.Load(); last != nil {
		_, _ = s.out.Write(*last) // there is nowhere left to report an error
	}
}

// put writes lines and reports whether it wrote them all. If not, the reader is
// gone, temporarily or permanently.
func (s *Sink) put(lines []line) bool {
	for i, l := range lines {
		if err := s.deliver(l); err != nil {
			s.dropped.Add(uint64(len(lines[i:])))
			return false
		}
	}
	return true
}

func (s *Sink) deliver(l line) error {
	if l.entry != nil && s.journal.send(l.entry) == nil {
		return nil
	}
	_, err := io.WriteString(s.out, l.whole)
	return err
}

// next waits for a line. After Close next returns the waiting lines, and then false.
func (s *Sink) next() (line, bool) {
	select {
	case l := <-s.lines:
		return l, true
	case <-s.ending:
	}
	select {
	case l := <-s.lines:
		return l, true
	default:
		return line{}, false
	}
}
