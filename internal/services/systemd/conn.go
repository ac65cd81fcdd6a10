// Package systemd reads, follows, starts and stops units over D-Bus (org.freedesktop.systemd1(5)).
//
// Each operation has its own connection, and connects again if systemd goes away, as it does in
// `systemctl daemon-reexec`. The package uses godbus directly: go-systemd's client drops signals when
// its reader is slow, and waits for ever for a job whose connection was lost.
package systemd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

const (
	busName       = "org.freedesktop.systemd1"
	managerPath   = dbus.ObjectPath("/org/freedesktop/systemd1")
	manager       = busName + ".Manager"
	properties    = "org.freedesktop.DBus.Properties"
	privateSocket = "/run/systemd/private"
	busVariable   = "DBUS_SYSTEM_BUS_ADDRESS"

	reconnectDelay = 50 * time.Millisecond
)

// BusyTimeout is how long to wait for an answer that would excuse a failure. systemd takes seconds to answer while it
// reloads, or stops all units of a loaded host.
const BusyTimeout = 10 * time.Second

// ErrAbsent says that systemd does not manage this host, or cannot be reached from this container.
var ErrAbsent = hint.New("this host does not run systemd", "without systemd, start and stop the service with hooks.notify")

// Bus is the systemd of this host. Its methods are safe for concurrent use.
type Bus struct{}

// conn is a connection that ends with the context that it was opened with.
type conn struct {
	bus    *dbus.Conn
	direct bool // to systemd itself, which sends it all signals
	// signals is nil until [conn.subscribe].
	signals chan *dbus.Signal
	units   []string // whose signals it gets
}

// connect prefers systemd's own socket, which only root may use. It works until the end of a
// shutdown, and without a bus daemon.
func connect(ctx context.Context) (*conn, error) {
	_, noSocket := os.Stat(privateSocket)
	otherBus := os.Getenv(busVariable) != ""
	if _, err := os.Stat("/run/systemd/system"); err != nil && !otherBus { // as sd_booted(3)
		return nil, ErrAbsent
	}
	c := &conn{direct: os.Geteuid() == 0 && noSocket == nil && !otherBus}
	options := []dbus.ConnOption{dbus.WithContext(ctx), dbus.WithSignalHandler(dbus.NewSequentialSignalHandler())}
	var err error
	if c.direct {
		c.bus, err = dbus.Dial("unix:path="+privateSocket, options...)
	} else {
		c.bus, err = dbus.SystemBusPrivate(options...)
	}
	if err != nil {
		return nil, fmt.Errorf("connect to systemd: %w", err)
	}
	if err = c.bus.Auth([]dbus.Auth{dbus.AuthExternal(strconv.Itoa(os.Geteuid()))}); err == nil {
		err = c.greet(ctx)
	}
	if err != nil {
		c.close()
		return nil, fmt.Errorf("connect to systemd: %w", err)
	}
	return c, nil
}

// greet completes the connection. If systemd reads the first message together with the end of the
// authentication, it answers only when more arrives, so the first one is repeated.
func (c *conn) greet(ctx context.Context) error {
	if !c.direct {
		return c.bus.Hello()
	}
	for n := 0; ; n++ {
		briefly, cancel := context.WithTimeout(ctx, wait.Backoff(n, time.Millisecond, time.Second))
		err := c.manager().CallWithContext(briefly, "org.freedesktop.DBus.Peer.Ping", 0).Err
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return err
		}
	}
}

func (c *conn) close() { _ = c.bus.Close() } // nothing is buffered

func (c *conn) manager() dbus.BusObject { return c.bus.Object(busName, managerPath) }

// subscribe makes c.signals receive the manager's signals.
func (c *conn) subscribe(ctx context.Context) error {
	c.signals = make(chan *dbus.Signal, 16)
	c.bus.Signal(c.signals)
	if c.direct {
		return nil
	}
	for _, rule := range [][]dbus.MatchOption{{dbus.WithMatchMember("NameOwnerChanged"), dbus.WithMatchArg(0, busName)}, signalsOf(managerPath)} {
		if err := c.bus.AddMatchSignalContext(ctx, rule...); err != nil {
			return err
		}
	}
	return c.manager().CallWithContext(ctx, manager+".Subscribe", 0).Err
}

func signalsOf(object dbus.ObjectPath) []dbus.MatchOption {
	return []dbus.MatchOption{dbus.WithMatchSender(busName), dbus.WithMatchObjectPath(object)}
}

// follow makes c.signals receive the signals of exactly these units too. It reports whether one is new.
func (c *conn) follow(ctx context.Context, units map[string]State) (added bool, err error) {
	if c.direct {
		return false, nil
	}
	for _, id := range c.units {
		if _, stays := units[id]; !stays {
			err = errors.Join(err, c.bus.RemoveMatchSignalContext(ctx, signalsOf(unitPath(id))...))
		}
	}
	for id := range units {
		if !slices.Contains(c.units, id) {
			added = true
			err = errors.Join(err, c.bus.AddMatchSignalContext(ctx, signalsOf(unitPath(id))...))
		}
	}
	c.units = slices.Collect(maps.Keys(units))
	return added, err
}

var errGone = errors.New("systemd has closed the connection")

// isGone reports whether the result of a receive from c.signals says that systemd has left.
func isGone(s *dbus.Signal, open bool) bool {
	return !open || s.Name == "org.freedesktop.DBus.NameOwnerChanged"
}

// property reads one property of an object.
func property[T bool | string | uint32 | uint64 | []byte | []string](
	ctx context.Context, c *conn, path dbus.ObjectPath, iface, name string,
) (value T, err error) {
	var v dbus.Variant
	if err := c.bus.Object(busName, path).CallWithContext(ctx, properties+".Get", 0, busName+"."+iface, name).Store(&v); err != nil {
		return value, err
	}
	value, _ = v.Value().(T)
	return value, nil
}

// refusal is an answer that another attempt would not change.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// errorName returns the last word of the name of a D-Bus error, or "".
func errorName(err error) string {
	e, _ := errors.AsType[dbus.Error](err)
	return e.Name[strings.LastIndexByte(e.Name, '.')+1:]
}

// isTransient reports whether err says only that systemd was not there.
func isTransient(err error) bool {
	if _, refused := errors.AsType[refusal](err); refused || errors.Is(err, ErrAbsent) {
		return false
	}
	switch errorName(err) {
	case "", "NoReply", "Timeout", "TimedOut", "Disconnected", "ServiceUnknown", "NameHasNoOwner", "LimitsExceeded":
		return true
	}
	return false
}

// attempt calls f with a new connection.
func attempt(ctx context.Context, f func(*conn) error) error {
	c, err := connect(ctx)
	if err != nil {
		return err
	}
	defer c.close()
	return f(c)
}

// retry repeats f, which must be idempotent, until systemd answers or ctx is done.
func retry(ctx context.Context, f func(*conn) error) error {
	for {
		err := attempt(ctx, f)
		if err == nil || !isTransient(err) {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if !wait.Sleep(ctx, reconnectDelay) {
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}
