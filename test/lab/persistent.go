package lab

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"
)

// Break is the loss of a connection of a PersistentLoad.
type Break struct {
	At      time.Time      // when the connection was closed, or the request was sent that got no page
	Away    time.Duration  // from then until the first page on a new connection; 0 if there is none yet
	From    netip.AddrPort // the client's address and port of the lost connection
	Retries int            // how many connects failed until then; each would cost a real client a retransmission
	Err     error          // os.ErrDeadlineExceeded if there was no answer for a second; otherwise how the connection was closed
}

// PersistentLoad is clients that keep their connections to the floating address. Each client requests
// the page ten times a second over one connection. If the connection is lost, or there is no answer
// for a second, the client connects again at once, and then every 10 ms until it succeeds.
type PersistentLoad struct {
	client  *Host
	address string
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex
	breaks []Break
}

const (
	persistentPause = 100 * time.Millisecond // between two requests of a client
	lostAfter       = 700 * time.Millisecond // before TCP repeats a SYN, and long enough not to count a slow lab
	connectPause    = 10 * time.Millisecond  // between two attempts to connect
)

// StartPersistentLoad starts so many clients. They run until Stop or the end of the lab.
func (l *Lab) StartPersistentLoad(clients int) *PersistentLoad {
	ctx, cancel := context.WithCancel(context.Background())
	p := &PersistentLoad{client: l.Client, address: net.JoinHostPort(l.Floating.String(), "80"), cancel: cancel}
	for range clients {
		p.running.Go(func() { p.live(ctx) })
	}
	l.onClose(p.Stop)
	return p
}

// live is the life of one client.
func (p *PersistentLoad) live(ctx context.Context) {
	served := func(int) {} // notes that the client is served again after its last break
	for retries := 0; ctx.Err() == nil; {
		conn, from, err := p.client.call(p.address, lostAfter)
		if err != nil {
			retries++
			Pause(ctx, connectPause)
			continue
		}
		lost, err := stay(ctx, conn, func() { served(retries) })
		switch {
		case lost.IsZero():
			retries++
			Pause(ctx, connectPause)
		case ctx.Err() == nil:
			served, retries = p.note(Break{At: lost, From: from, Err: err}), 0
		}
	}
}

// stay sends requests over a connection until the connection is lost or ctx ends. It calls served
// after the first page, and returns since when there was no service; zero if there never was.
func stay(ctx context.Context, conn net.Conn, served func()) (lost time.Time, err error) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	in := bufio.NewReader(conn)
	for first := true; ; first = false {
		asked := time.Now()
		if _, err := ask(conn, in, ""); err != nil {
			if first {
				asked = time.Time{}
			}
			return asked, err
		}
		if first {
			served()
		}
		if err := idle(conn, in); err != nil {
			return time.Now(), err
		}
	}
}

// idle waits until the next request is due. The error says that the connection was closed meanwhile.
func idle(conn net.Conn, in *bufio.Reader) error {
	if err := conn.SetReadDeadline(time.Now().Add(persistentPause)); err != nil {
		return err
	}
	if _, err := in.Peek(1); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("closed: %w", cause(err))
	}
	return nil
}

// note adds a break, and returns a function that notes that its client is served again.
func (p *PersistentLoad) note(lost Break) (served func(retries int)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := len(p.breaks)
	p.breaks = append(p.breaks, lost)
	return func(retries int) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.breaks[i].Away, p.breaks[i].Retries = time.Since(lost.At), retries
	}
}

// Breaks lists the connections that were lost so far, in the order of their loss.
func (p *PersistentLoad) Breaks() []Break {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.breaks)
}

// Stop ends all clients. Stop may be called more than once.
func (p *PersistentLoad) Stop() {
	p.cancel()
	p.running.Wait()
}
