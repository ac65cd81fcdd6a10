package simulate

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/vip"
)

// Console lets a test on real time operate the daemons of vm1, vm2 and vm3, which begin in no cluster. Virtual
// time passes only during a call. Its methods may be called from any goroutine.
type Console struct {
	world *world
	calls chan func() // made outside the bubble, so that time stands still while the bubble waits for it
}

// ConsoleStep is the grid of a [Console]'s time. Every change begins early in a step, and is followed by the rest
// of it, in which its effects spread. So a time that is truncated to the step is the same in every run.
const ConsoleStep = 10 * time.Second

// NewConsole starts the daemons, and stops them at the end of the test.
func NewConsole(t *testing.T) *Console {
	t.Helper()
	c := &Console{calls: make(chan func())}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		synctest.Test(t, func(*testing.T) { c.run() })
	}()
	c.do(func() {})
	t.Cleanup(func() {
		close(c.calls)
		<-ended
		for _, w := range append([]*world{c.world}, c.world.groups...) {
			if len(w.broken) > 0 {
				t.Errorf("%s\n%s", w.broken[0], c.world.timeline)
			}
		}
	})
	return c
}

func (c *Console) run() {
	time.Sleep(time.Until(time.Date(2026, 11, 23, 3, 0, 0, 0, time.UTC).Add(-ConsoleStep / 2)))
	w := newWorld(1, Profile{Nodes: 3, Detect: 500 * time.Millisecond})
	c.world = w
	w.addGroup("web")
	w.addGroup("db")
	for _, h := range w.hosts {
		for _, part := range h.parts() {
			part.clock.rate = 1 // else a worse candidate may notice a loss before the best
			part.recordsEvents = true
			part.settings.Name, part.settings.File = "vipd", "/etc/vipd/vipd.yaml"
			part.settings.Node.Priority, part.settings.Preempt = 100, false
		}
		h.edit.Store(new(func(file *config.Config) {
			disk := file.Checks[0]
			file.Checks[0].Name, disk.Name, disk.Weight = "appsvc", "disk", -20
			file.Checks, file.Groups = append(file.Checks, disk), nil
		}))
		h.boot()
	}
	finishStep()
	for call := range c.calls {
		call()
	}
	w.stop()
	time.Sleep(time.Minute) // goroutines that wait for an answer give up
}

// do runs f in the bubble.
func (c *Console) do(f func()) {
	done := make(chan struct{})
	c.calls <- func() {
		defer close(done)
		f()
	}
	<-done
}

// finishStep waits for the next step that is not about to begin. Changes begin a little after the grid, so that the
// last run of a periodic task is in the same step, and at no round time, which timeouts would hit.
func finishStep() {
	const offset, least = 1370 * time.Millisecond, 3700 * time.Millisecond
	time.Sleep(time.Until(time.Now().Add(ConsoleStep + least - offset).Truncate(ConsoleStep).Add(offset)))
}

// Now returns the virtual time, truncated to the step.
func (c *Console) Now() (now time.Time) {
	c.do(func() { now = time.Now().Truncate(ConsoleStep) })
	return now
}

// Wait lets a step pass.
func (c *Console) Wait() { c.do(finishStep) }

// Edit changes the configuration file of a host, without a reload.
func (c *Console) Edit(name string, change func(*config.Config)) {
	h := c.world.named(name)
	before := *h.edit.Load()
	h.edit.Store(new(func(file *config.Config) {
		before(file)
		change(file)
	}))
}

// AddGroup adds the group "web" or "db" to the files of all hosts, and reloads them: holder before the
// others, so that it is the first to hold.
func (c *Console) AddGroup(name, address, holder string) (err error) {
	for _, h := range c.world.hosts {
		c.Edit(h.name, func(file *config.Config) {
			group := h.in(name).file()
			group.VIP.Addresses = []vip.Address{{Prefix: netip.MustParsePrefix(address + "/32"), Interface: "eth0"}}
			file.Groups = append(file.Groups, group)
		})
	}
	c.do(func() {
		err = c.daemon(holder, "").reload(context.Background())
		finishStep()
		for _, h := range c.world.hosts {
			err = errors.Join(err, c.daemon(h.name, "").reload(context.Background()))
		}
		finishStep()
	})
	return err
}

// Cut cuts the members off from each other and from the witness's store, and waits until they have noticed.
// A host that is no member still reaches them.
func (c *Console) Cut() {
	c.do(func() {
		w := c.world
		members := slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return len(c.daemon(h.name, "").node.Status().Members) == 0 })
		for _, from := range members {
			w.mu.Lock()
			w.store.cutOffHosts[from] = true
			w.mu.Unlock()
			for _, to := range members {
				w.network.change(from.address, to.address, func(l *link) { l.cut = from != to })
			}
		}
		for range 3 {
			finishStep()
		}
	})
}

// Terms returns the terms that had a holder, in ascending order, as a host's group knows them.
func (c *Console) Terms(name, group string) (terms []uint64) {
	c.do(func() {
		for _, change := range c.daemon(name, group).node.Status().History {
			terms = append(terms, change.Term)
		}
	})
	slices.Sort(terms)
	return slices.Compact(terms)
}

func (c *Console) daemon(name, group string) *vipd {
	return c.world.await(c.world.named(name).in(group).session)
}

// Ask passes an HTTP request to the control server of a host's group, "" being the default one, and returns the
// status and the body of the response. The server takes the client's credentials from client.
func (c *Console) Ask(name, group string, client net.Conn, request []byte) (status int, body []byte, err error) {
	c.do(func() {
		near, far := net.Pipe()
		defer near.Close()
		l := &oneConnection{conn: make(chan net.Conn, 1), addr: client.LocalAddr()}
		l.conn <- onBehalf{far, client}
		ctx, stop := context.WithCancel(context.Background())
		var serving sync.WaitGroup
		defer serving.Wait()
		defer stop()
		operators := c.daemon(name, group).operators
		serving.Go(func() { _ = control.Serve(ctx, l, operators.Handlers(), zap.NewNop()) }) // a failure shows as a missing response
		serving.Go(func() { _, _ = near.Write(request) })
		var response *http.Response
		if response, err = http.ReadResponse(bufio.NewReader(near), nil); err != nil {
			return
		}
		defer response.Body.Close()
		status = response.StatusCode
		body, err = io.ReadAll(response.Body)
	})
	return status, body, err
}

// onBehalf is a connection in memory with the credentials of a real one.
type onBehalf struct {
	net.Conn
	client net.Conn
}

func (c onBehalf) NetConn() net.Conn { return c.client }

// oneConnection is a listener for a connection that exists already.
type oneConnection struct {
	conn   chan net.Conn
	addr   net.Addr
	closed sync.Once
}

func (l *oneConnection) Accept() (net.Conn, error) {
	if conn, ok := <-l.conn; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l *oneConnection) Close() error {
	l.closed.Do(func() { close(l.conn) })
	return nil
}

func (l *oneConnection) Addr() net.Addr { return l.addr }
