package program

import (
	"context"
	"fmt"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// Process is a started program, or a function that stands in for one.
type Process struct {
	kill   func()        // kills the whole process group
	exited chan struct{} // closed on exit; read err only after that
	err    error         // how the process exited
}

// Call runs f as if it were a program. Killing the Process cancels f's context,
// and f must then return promptly.
func Call(f func(ctx context.Context) error) *Process {
	ctx, kill := context.WithCancel(context.Background())
	p := &Process{kill: kill, exited: make(chan struct{})}
	go func() {
		defer close(p.exited)
		defer kill()
		p.err = f(ctx)
	}()
	return p
}

// Wait blocks until the process exits, and returns nil for exit status 0. If
// ctx is done first, Wait kills the process group and returns the cause of ctx.
//
// Wait waits at most grace for a killed process. Only a process stuck in the
// kernel (on a dead NFS server, say) takes longer, and it will never run user
// code again.
func (p *Process) Wait(ctx context.Context, grace time.Duration) error {
	select {
	case <-p.exited:
		return p.err
	case <-ctx.Done():
	}
	p.kill()
	select {
	case <-p.exited:
		return context.Cause(ctx)
	case <-time.After(grace):
		return fmt.Errorf("%w, but it hangs in the kernel", context.Cause(ctx))
	}
}

// Gone reports whether the process has exited and, if it was killed, its whole group.
func (p *Process) Gone() bool { return wait.IsClosed(p.exited) }
