package daemon

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/kernel"
	"github.com/vipd/vipd/internal/daemon/ports"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/vip"
)

// linuxProcess is the [Process] on a real host. Besides the record it passes on the gates, the locks and the
// listening sockets, whose clients then wait for the new process instead of being refused.
type linuxProcess struct {
	*restart.Process
	file     string
	watchdog *watchdog.System

	mu     sync.Mutex // held while the process is replaced
	groups []*linux
}

func (p *linuxProcess) add(l *linux) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.groups = append(p.groups, l)
}

func (p *linuxProcess) remove(l *linux) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.groups = slices.DeleteFunc(p.groups, func(other *linux) bool { return other == l })
}

func (p *linuxProcess) Inspect(ctx context.Context) (restart.Plan, error) {
	return p.Process.Inspect(ctx, p.file)
}

func (p *linuxProcess) Flush(ctx context.Context) (undo func()) {
	each := func(f func(*linux)) {
		p.mu.Lock()
		defer p.mu.Unlock()
		var all sync.WaitGroup
		for _, l := range p.groups {
			all.Go(func() { f(l) })
		}
		all.Wait()
	}
	each(func(l *linux) { l.stopEvents() })
	return func() { each(func(l *linux) { l.startEvents(ctx) }) }
}

// watchdogFile names the device among the descriptors. If it were closed, the kernel would log an alarm.
const watchdogFile = "watchdog"

// requestTimeout is how long a restart waits for the probes and scrapes that are being answered.
const requestTimeout = 20 * time.Millisecond

func (p *linuxProcess) Replace(record func() ([]byte, error)) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	files := make(map[string]int)
	if open := p.watchdog.File(); open != nil {
		addDescriptor(files, watchdogFile, open)
	}
	var public []*ports.Listener
	for _, l := range p.groups {
		maps.Copy(files, l.descriptors())
		public = append(public, l.ports.Listeners()...)
	}
	for _, l := range public {
		defer l.Pause()()
		addDescriptor(files, ports.ListenerName(l.Address), l.TCPListener)
	}
	began := time.Now()
	for slices.ContainsFunc(public, (*ports.Listener).IsServing) && time.Since(began) < requestTimeout {
		time.Sleep(requestTimeout / 40)
	}
	text, err := record()
	if err != nil {
		return err
	}
	return p.Exec(text, files)
}

// descriptors returns what the group passes on, apart from its public ports. A named group that is just starting
// has no record, and so needs no gate.
func (l *linux) descriptors() map[string]int {
	files := make(map[string]int)
	socket := l.base.settings().Socket
	addDescriptor(files, "lock "+socket, l.socket.Lock())
	addDescriptor(files, "control "+socket, l.operators)
	g := l.running.Load()
	if g == nil {
		return files
	}
	if peers, ok := g.host.Peers.Listener.(syscall.Conn); ok && l.main == nil {
		addDescriptor(files, ports.ListenerName(g.cfg.settings().Node.Address), peers)
	}
	maps.Copy(files, l.kernel.Descriptors())
	return files
}

// addDescriptor adds that of c, unless c is closed.
func addDescriptor(files map[string]int, name string, c syscall.Conn) {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { files[name] = int(fd) })
	}
}

// claimSocket locks the control socket and listens on it, or takes both over from the previous process. Otherwise
// that has crashed or stopped, and its routes are removed.
func claimSocket(p *restart.Process, path string, log *zap.Logger) (*control.Socket, *control.Listener, error) {
	lock := p.File("lock " + path)
	inherited := p.File("control " + path)
	if lock != nil && inherited != nil {
		return control.Inherit(path, lock, inherited)
	}
	socket, err := control.Claim(path)
	if err != nil {
		return nil, nil, err
	}
	if err := kernel.ClearRoutes(vip.Config{Instance: path}); err != nil {
		log.Warn("cannot remove the routes that an earlier run left", zap.Error(err))
	}
	listener, err := socket.Listen(log)
	if err != nil {
		return nil, nil, errors.Join(err, socket.Unlock())
	}
	return socket, listener, nil
}
