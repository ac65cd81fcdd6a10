package control

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"syscall"
	"time"

	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/hint"
)

// maxResponse is the maximum size of a response, in bytes. It fits the events of
// several members.
const maxResponse = 32 << 20

// Client calls a daemon over its control socket. It implements [Daemon]. Every
// error is an [Error], matches [fs.ErrPermission], or is caused by ctx. Queries
// time out after a few seconds, and commands after a few minutes.
type Client struct {
	socket, unit string
	http         http.Client
}

var _ Daemon = (*Client)(nil)

// NewClient returns a client of the daemon that listens on socket. unit is the name of the daemon's
// systemd unit, for hints. NewClient does not connect.
func NewClient(socket, unit string) *Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx, socket) }
	return &Client{
		socket: socket, unit: unit,
		http: http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}},
	}
}

// restartWait is how long the client waits for a restarting daemon.
const restartWait = time.Second

// dial connects to a socket, and retries for as long as [dialPatience] allows.
func dial(ctx context.Context, socket string) (net.Conn, error) {
	const pause = 10 * time.Millisecond
	began := time.Now()
	for {
		conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
		if time.Since(began) >= dialPatience(socket, err) {
			return conn, err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// dialPatience returns for how long a dial that ends with err is retried.
func dialPatience(socket string, err error) time.Duration {
	// The listen backlog is full. Other callers can cause that, so it is no proof that the daemon hangs.
	if errors.Is(err, syscall.EAGAIN) {
		return queryTimeout
	}
	// A daemon that has used the socket before may be restarting.
	if _, never := os.Stat(socket + lockSuffix); isNotListening(err) && never == nil {
		return restartWait
	}
	return 0
}

// isNotListening reports whether err says that no process listens on the socket.
func isNotListening(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED)
}

// Status implements [Daemon].
func (c *Client) Status(ctx context.Context) (Status, error) {
	s, err := exchange[Status](ctx, c, http.MethodGet, "status", nil)
	if err != nil {
		return Status{}, err
	}
	return s.normalized(), nil
}

// Leader implements [Daemon].
func (c *Client) Leader(ctx context.Context) (Leader, error) {
	return exchange[Leader](ctx, c, http.MethodGet, "leader", nil)
}

// History implements [Daemon].
func (c *Client) History(ctx context.Context, window time.Duration) (History, error) {
	return exchange[History](ctx, c, http.MethodGet, "history"+historyQuery(window), nil)
}

// Simulate implements [Daemon].
func (c *Client) Simulate(ctx context.Context, s Suppose) (Forecast, error) {
	return exchange[Forecast](ctx, c, http.MethodGet, "simulate?"+s.query(), nil)
}

// Events implements [Daemon].
func (c *Client) Events(ctx context.Context, after uint64) (found []events.Event, err error) {
	err = c.do(ctx, http.MethodGet, fmt.Sprintf("events?after=%d", after), nil, func(text []byte) (err error) {
		found, err = events.Read(bytes.NewReader(text))
		return err
	})
	return found, err
}

// Evidence implements [Daemon].
func (c *Client) Evidence(ctx context.Context, p Period) (Evidence, error) {
	return exchange[Evidence](ctx, c, http.MethodGet, "evidence?"+p.query(), nil)
}

// Init implements [Daemon].
func (c *Client) Init(ctx context.Context, f Founding) (Formed, error) {
	return exchange[Formed](ctx, c, http.MethodPost, "init", f)
}

// Join implements [Daemon].
func (c *Client) Join(ctx context.Context, peer, token string) (Joined, error) {
	return exchange[Joined](ctx, c, http.MethodPost, "join", joinArguments{Peer: peer, Token: token})
}

// Leave implements [Daemon].
func (c *Client) Leave(ctx context.Context, l Leaving) error {
	_, err := exchange[done](ctx, c, http.MethodPost, "leave", l)
	return err
}

// Remove implements [Daemon].
func (c *Client) Remove(ctx context.Context, r Removal) error {
	_, err := exchange[done](ctx, c, http.MethodPost, "remove", r)
	return err
}

// Transfer implements [Daemon].
func (c *Client) Transfer(ctx context.Context, t Transfer) (Moved, error) {
	return exchange[Moved](ctx, c, http.MethodPost, "transfer", t)
}

// Drill implements [Daemon].
func (c *Client) Drill(ctx context.Context, o DrillOrder) (Drill, error) {
	return exchange[Drill](ctx, c, http.MethodPost, "drill", o)
}

// Drills implements [Daemon].
func (c *Client) Drills(ctx context.Context) ([]Drill, error) {
	return exchange[[]Drill](ctx, c, http.MethodGet, "drills", nil)
}

// Pause implements [Daemon].
func (c *Client) Pause(ctx context.Context, t Target) error {
	_, err := exchange[done](ctx, c, http.MethodPost, "pause", t)
	return err
}

// Resume implements [Daemon].
func (c *Client) Resume(ctx context.Context, t Target) error {
	_, err := exchange[done](ctx, c, http.MethodPost, "resume", t)
	return err
}

// Freeze implements [Daemon].
func (c *Client) Freeze(ctx context.Context) error { return c.sendCommand(ctx, "freeze") }

// Thaw implements [Daemon].
func (c *Client) Thaw(ctx context.Context) error { return c.sendCommand(ctx, "thaw") }

// CreateToken implements [Daemon].
func (c *Client) CreateToken(ctx context.Context, use TokenUse) (NewToken, error) {
	return exchange[NewToken](ctx, c, http.MethodPost, "token/create", use)
}

// Tokens implements [Daemon].
func (c *Client) Tokens(ctx context.Context) ([]Token, error) {
	return exchange[[]Token](ctx, c, http.MethodGet, "tokens", nil)
}

// RevokeToken implements [Daemon].
func (c *Client) RevokeToken(ctx context.Context, id string) error {
	_, err := exchange[done](ctx, c, http.MethodPost, "token/revoke", revokeArguments{ID: id})
	return err
}

// Witness implements [Daemon].
func (c *Client) Witness(ctx context.Context) ([]WitnessView, error) {
	return exchange[[]WitnessView](ctx, c, http.MethodGet, "witness", nil)
}

// AddWitness implements [Daemon].
func (c *Client) AddWitness(ctx context.Context, at WitnessPlace) error {
	_, err := exchange[done](ctx, c, http.MethodPost, "witness/add", at)
	return err
}

// RemoveWitness implements [Daemon].
func (c *Client) RemoveWitness(ctx context.Context) error {
	return c.sendCommand(ctx, "witness/remove")
}

// Rotate implements [Daemon].
func (c *Client) Rotate(ctx context.Context) error { return c.sendCommand(ctx, "rotate") }

// Reload implements [Daemon].
func (c *Client) Reload(ctx context.Context, r Reload) (Reloaded, error) {
	return exchange[Reloaded](ctx, c, http.MethodPost, "reload", r)
}

// LogLevel implements [Daemon].
func (c *Client) LogLevel(ctx context.Context) (LogLevel, error) {
	return exchange[LogLevel](ctx, c, http.MethodGet, "log-level", nil)
}

// SetLogLevel implements [Daemon].
func (c *Client) SetLogLevel(ctx context.Context, l LogLevel) error {
	_, err := exchange[done](ctx, c, http.MethodPost, "log-level", l)
	return err
}

// sendCommand sends a command that has no arguments and no result.
func (c *Client) sendCommand(ctx context.Context, name string) error {
	_, err := exchange[done](ctx, c, http.MethodPost, name, noArguments{})
	return err
}

// exchange sends one request and decodes the JSON response.
func exchange[A any](ctx context.Context, c *Client, method, name string, arguments any) (a A, err error) {
	err = c.do(ctx, method, name, arguments, func(text []byte) error { return json.Unmarshal(text, &a) })
	return a, err
}

// do sends a request and passes the response body to read. It repeats a query that a restart may have cut off.
func (c *Client) do(ctx context.Context, method, name string, arguments any, read func([]byte) error) error {
	err := c.doOnce(ctx, method, name, arguments, read)
	if method == http.MethodGet && isCutOff(err) {
		return c.doOnce(ctx, method, name, arguments, read)
	}
	return err
}

func (c *Client) doOnce(ctx context.Context, method, name string, arguments any, read func([]byte) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, clientTimeout(method), errNoAnswer)
	defer cancel()
	request, err := newRequest(ctx, method, name, arguments)
	if err != nil {
		return fmt.Errorf("ask for %s: %w", name, err)
	}
	response, err := c.http.Do(askForWaits(request))
	if err != nil {
		return c.explain(ctx, err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxResponse))
	if err != nil {
		return c.explain(ctx, err)
	}
	if response.StatusCode != http.StatusOK {
		return decodeError(response.Status, text)
	}
	if err := read(text); err != nil {
		return &Error{Message: fmt.Sprintf("read the daemon's answer to %s: %v", name, err), Code: CodeFailed}
	}
	return nil
}

func newRequest(ctx context.Context, method, name string, arguments any) (*http.Request, error) {
	var body bytes.Buffer
	if arguments != nil {
		if err := json.NewEncoder(&body).Encode(arguments); err != nil {
			return nil, err
		}
	}
	// HTTP requires a host name; the server ignores the name.
	return http.NewRequestWithContext(ctx, method, "http://vipd/v1/"+name, &body)
}

var errNoAnswer = errors.New("the daemon took too long")

// clientTimeout returns the client's timeout, which is slightly longer than the
// server's.
func clientTimeout(method string) time.Duration {
	if method == http.MethodGet {
		return queryTimeout + time.Second
	}
	return commandTimeout + time.Second
}

// decodeError decodes an error response.
func decodeError(status string, text []byte) error {
	var e Error
	if err := json.Unmarshal(text, &e); err != nil || e.Message == "" {
		return &Error{Message: "the daemon answered " + status, Code: CodeFailed}
	}
	if events.IsUnsupportedRequest(e.Message) {
		e.Advice = cmp.Or(e.Advice, "the daemon runs an earlier version than this command; restart it to finish the upgrade")
	}
	return &e
}

// explain converts a connection error to a message for the operator.
func (c *Client) explain(ctx context.Context, err error) error {
	switch {
	case isNotListening(err):
		return &Error{
			Message: "the daemon is not running: nobody listens on " + c.socket,
			Advice:  "`systemctl status " + c.unit + "` says why; `systemctl start " + c.unit + "` starts it", Code: CodeFailed,
		}
	case errors.Is(err, fs.ErrPermission):
		return hint.Explain(err, "no permission to use "+c.socket, "use sudo; members of the group "+readOnlyGroup+" can run read-only commands without it")
	case errors.Is(context.Cause(ctx), errNoAnswer), errors.Is(err, syscall.EAGAIN): // EAGAIN: the listen backlog is full
		return &Error{
			Message: "the daemon does not answer on " + c.socket,
			Advice:  "systemd restarts a daemon that hangs for 30 s; if this persists, `top` shows whether the host is overloaded", Code: CodeFailed,
		}
	case ctx.Err() != nil:
		return hint.Explain(context.Cause(ctx), "interrupted, though the command may still take effect",
			"`vipd status` shows whether it has")
	default:
		return cutOffError{&Error{Message: fmt.Sprintf("the daemon on %s closed the connection before it answered: %v", c.socket, err), Code: CodeFailed}}
	}
}
