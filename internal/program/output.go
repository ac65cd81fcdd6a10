package program

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

// outputTimeout is the timeout of [Output].
const outputTimeout = 30 * time.Second

// Output runs a program and returns its combined standard output and standard
// error. It kills the program after 30 s or when ctx is done. On failure the
// error includes the output.
func Output(ctx context.Context, argv ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, outputTimeout)
	defer cancel()
	var out strings.Builder
	p, err := Start(Command{Argv: argv}, &out)
	if err == nil {
		err = p.Wait(ctx, time.Second)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(argv, " "), err, out.String())
	}
	return out.String(), nil
}

// BriefOutput is how many bytes of a program's output the status and the log show.
const BriefOutput = 1024

// Tail keeps the end of a program's output. It is safe for concurrent use.
type Tail struct {
	Limit int // in bytes

	mu   sync.Mutex
	kept []byte
}

// Write never fails.
func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept = append(t.kept, p[max(0, len(p)-t.Limit):]...)
	t.kept = t.kept[max(0, len(t.kept)-t.Limit):]
	return len(p), nil
}

// Consume reads output to its end.
func (t *Tail) Consume(output io.Reader) { _, _ = io.Copy(t, output) }

// End returns the kept bytes as valid UTF-8 without outer white space. It drops later ones, since a server that the
// program has started may write on for ever.
func (t *Tail) End() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := string(t.kept)
	t.kept = nil
	t.Limit = 0
	return strings.TrimSpace(strings.ToValidUTF8(text, "?"))
}
