package control

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"time"
)

// Restart is the order to restart.
type Restart struct {
	ID     string `json:"id,omitempty"` // any text, which [Restarted] repeats
	DryRun bool   `json:"dry_run,omitempty"`
}

func (r Restart) check() error {
	if len(r.ID) > 64 {
		return UsageError("", "the id is longer than 64 bytes")
	}
	return nil
}

// Restarted is the outcome of a restart.
type Restarted struct {
	ID       string `json:"id"` // of the order; empty if the process was started in another way
	Node     string `json:"node"`
	Previous string `json:"previous_version"`
	Version  string `json:"version"`
	Pending  bool   `json:"pending"` // the outcome is not known yet
	// Kept and Lost are the groups that this host held, by whether it still does.
	Kept     []string  `json:"kept"`
	Lost     []string  `json:"lost"`
	Pause    Millis    `json:"pause_ms"` // the longest time for which the gate of a kept group was closed
	Changes  []Setting `json:"changes"`
	Warnings []string  `json:"warnings"`
}

func (r Restarted) complete() Restarted {
	r.Kept = nonNil(r.Kept)
	r.Lost = nonNil(r.Lost)
	r.Changes = nonNil(r.Changes)
	r.Warnings = nonNil(r.Warnings)
	return r
}

// outcomeTimeout is how long [Client.Restart] waits for the new process.
const outcomeTimeout = 30 * time.Second

// Restart restarts the daemon, and waits for the outcome.
func (c *Client) Restart(ctx context.Context, order Restart) (Restarted, error) {
	order.ID = rand.Text()
	r, err := PostRestart.Call(ctx, c, order)
	if !isCutOff(err) {
		return r, err
	}
	ctx, cancel := context.WithTimeout(ctx, outcomeTimeout)
	defer cancel()
	ctx, end := BeginProgress(ctx, "the new process to report")
	defer end()
	for {
		if r, err = GetRestart.Call(ctx, c); err != nil || r.ID != order.ID {
			return r, &Error{
				Message: "the new process has failed or does not answer, so the cluster treats this host as crashed",
				Advice:  "see `vipd status` on another host, and `journalctl -u " + c.unit + "`", Code: CodeFailed,
			}
		}
		if !r.Pending {
			return r, nil
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// cutOffError is the error of a request that the daemon has accepted and not answered.
type cutOffError struct{ cause *Error }

func (e cutOffError) Error() string { return e.cause.Message }

func (e cutOffError) Unwrap() error { return e.cause }

func isCutOff(err error) bool {
	_, is := errors.AsType[cutOffError](err)
	return is
}

// Lock returns the file that carries the lock, for [Inherit].
func (s *Socket) Lock() *os.File { return s.lock }

// Inherit is [Claim] and [Socket.Listen] for a process that has inherited both files. It takes them over.
func Inherit(path string, lock, listener *os.File) (*Socket, *Listener, error) {
	defer listener.Close() // FileListener duplicates the descriptor
	l, err := net.FileListener(listener)
	unix, ok := l.(*net.UnixListener)
	if !ok {
		return nil, nil, errors.Join(fmt.Errorf("take over the socket %s", path), err, lock.Close())
	}
	return &Socket{path: path, lock: lock}, &Listener{UnixListener: unix, path: path}, nil
}
