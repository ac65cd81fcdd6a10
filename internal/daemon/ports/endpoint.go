package ports

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/internal/wait"
)

// endpoint is a TCP listener for unauthenticated clients that outlives the
// daemon's sessions. While its port is in use, it retries every second. Apart
// from [endpoint.listenError], its methods must not be called concurrently.
type endpoint struct {
	handle func(ctx context.Context, l net.Listener) error
	log    *zap.Logger
	at     config.Admin // listen address and certificate; zero if not configured
	close  func()       // stops serving and waits for that

	process *restart.Process // may have inherited the listener; may be nil
	opened  <-chan struct{}  // closed when the first session runs, for which the clients of an inherited listener wait

	listener atomic.Pointer[Listener] // nil while the port is in use

	mu  sync.Mutex
	err error // why the port is not available; nil if it is
}

const listenRetry = time.Second

// open serves in the background until [endpoint.close] is called, even after
// ctx is done. An error means that it is not listening yet and keeps retrying.
func (e *endpoint) open(ctx context.Context, at config.Admin) error {
	e.at = at
	e.close = func() {}
	if !at.Listen.IsValid() {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.err = nil // it was about an earlier address
		return nil
	}
	var err error
	inherited := inheritedListener(e.process, at.Listen)
	if inherited != nil {
		e.use(inherited)
	} else {
		err = e.listen(ctx)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var serving sync.WaitGroup
	serving.Go(func() {
		if inherited != nil {
			select {
			case <-e.opened:
			case <-ctx.Done():
			}
		}
		e.serve(ctx)
	})
	e.close = func() {
		cancel()
		serving.Wait()
	}
	return err
}

// reopen switches to another address or certificate. On error it goes back to the
// previous ones.
func (e *endpoint) reopen(ctx context.Context, to config.Admin) error {
	before := e.at
	if to == before {
		return nil
	}
	e.close()
	err := e.open(ctx, to)
	if err != nil {
		e.close()
		_ = e.open(ctx, before) // on failure it retries every second
	}
	return err
}

func (e *endpoint) listen(ctx context.Context) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", e.at.Listen.String())
	e.mu.Lock()
	defer e.mu.Unlock()
	e.err = err
	if err == nil {
		e.use(listener)
	}
	return err
}

func (e *endpoint) use(l net.Listener) {
	e.listener.Store(&Listener{TCPListener: l.(*net.TCPListener), Address: e.at.Listen}) //nolint:forcetypeassert // the network is tcp
}

// listenError returns why the port is not available; nil if it is.
func (e *endpoint) listenError() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.err
}

func (e *endpoint) serve(ctx context.Context) {
	for {
		if l := e.listener.Load(); l != nil {
			if err := e.handle(ctx, l); err != nil {
				e.log.Error("serving a port failed", zap.Error(err))
			}
			e.listener.Store(nil)
		}
		if !wait.Sleep(ctx, listenRetry) {
			return
		}
		_ = e.listen(ctx) // the first error was already reported
	}
}
