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
	"strings"
	"syscall"
	"time"

	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/hint"
)

// maxResponse is the maximum size of a response, in bytes. It fits the events of
// several members.
const maxResponse = 32 << 20

// Client is the control socket of a daemon, for the Call method of a [Route]. Every
// error is an [Error], matches [fs.ErrPermission], or is caused by ctx. Queries
// time out after a few seconds, and commands after a few minutes.
type Client struct {
	socket, unit string
	http         http.Client
}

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

// exchange sends one request and decodes the response. A query has no body.
func exchange[R any](ctx context.Context, c *Client, method, name string, body arguments) (response R, err error) {
	err = c.do(ctx, method, name, body, func(text []byte) (err error) {
		if lines, ok := any(&response).(*EventLines); ok {
			*lines, err = events.Read(bytes.NewReader(text))
			return err
		}
		return json.Unmarshal(text, &response)
	})
	return response, err
}

// do sends a request and passes the response body to read. It repeats a query that a restart may have cut off.
func (c *Client) do(ctx context.Context, method, name string, body arguments, read func([]byte) error) error {
	err := c.doOnce(ctx, method, name, body, read)
	if method == http.MethodGet && isCutOff(err) {
		return c.doOnce(ctx, method, name, body, read)
	}
	return err
}

func (c *Client) doOnce(ctx context.Context, method, name string, body arguments, read func([]byte) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, clientTimeout(method), errNoAnswer)
	defer cancel()
	request, err := newRequest(ctx, method, name, body)
	if err != nil {
		return fmt.Errorf("ask for %s: %w", name, err)
	}
	request, end := askForWaits(request)
	defer end()
	response, err := c.http.Do(request)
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

func newRequest(ctx context.Context, method, name string, body arguments) (*http.Request, error) {
	var text bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&text).Encode(body); err != nil {
			return nil, err
		}
	}
	// HTTP requires a host name; the server ignores the name.
	return http.NewRequestWithContext(ctx, method, "http://vipd/v1/"+name, &text)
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
	lacksRoute := strings.HasPrefix(e.Message, "vipd has no ")
	lacksField := strings.HasPrefix(e.Message, "read the request: json: unknown field")
	if lacksRoute || lacksField { // as between the installation of a release and the restart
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
