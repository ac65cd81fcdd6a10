package scriptrunner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
)

const (
	// idleTimeout is how long the runner stays without a request: its daemon has no scripts any more.
	idleTimeout = time.Minute
	// killGrace is how long a stopping runner waits for a killed script.
	killGrace = time.Second
)

// runner executes scripts for one daemon.
type runner struct {
	catalog      *catalog
	authenticate func(*net.UnixConn) (peer, error)
	retire       func() // ends the runner once no script runs; may be nil
	confined     bool   // it must not run OCF agents
}

// Serve runs the scripts of source for the daemon in the systemd unit of that name. It returns after a minute
// without requests, and once no script runs after ctx is done or the daemon was upgraded. It keeps its state beside the socket.
func Serve(ctx context.Context, listener *net.UnixListener, unit string, source Source) error {
	store := strings.TrimSuffix(listener.Addr().String(), ".sock") + ".json"
	ctx, retire := context.WithCancel(ctx)
	defer retire()
	r := runner{openCatalog(source, store), func(conn *net.UnixConn) (peer, error) { return authenticate(conn, unit) }, retire, confined()}
	return r.serve(ctx, listener)
}

func (r runner) serve(ctx context.Context, listener *net.UnixListener) error {
	var active atomic.Int32
	interrupt := func() {
		if ctx.Err() != nil {
			_ = listener.SetDeadline(time.Now())
		}
	}
	defer context.AfterFunc(ctx, interrupt)()
	for {
		idle := time.Now().Add(idleTimeout)
		_ = listener.SetDeadline(idle)
		if ctx.Err() != nil && active.Load() == 0 {
			return nil
		}
		conn, err := listener.AcceptUnix()
		switch {
		case err == nil:
			active.Add(1)
			go r.handle(context.WithoutCancel(ctx), conn, func() {
				active.Add(-1)
				interrupt()
			})
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return fmt.Errorf("accept a connection: %w", err)
		case active.Load() == 0 && !time.Now().Before(idle):
			return nil
		}
	}
}

// handle serves a connection. It calls done after the reply, or earlier if the daemon has hung up and the script
// goes on, because it is detached or hangs in the kernel.
func (r runner) handle(ctx context.Context, conn *net.UnixConn, done func()) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	serving := program.Call(func(context.Context) error { //nolint:contextcheck // it uses ctx
		defer conn.Close()
		req, out, err := receive(conn)
		if out != nil {
			defer out.Close()
		}
		if err != nil {
			return err
		}
		go func() {
			defer cancel()
			_, _ = io.Copy(io.Discard, conn) // ends when the daemon gives up, or dies
		}()
		answer := r.answer(ctx, conn, req, out)
		if out != nil {
			_ = out.Close() // before the reply, after which the daemon waits for the end of the output
		}
		return json.NewEncoder(conn).Encode(answer)
	})
	_ = serving.Wait(ctx, killGrace) // the daemon reports errors
	done()
}

// receive greets the client and reads its request. out is nil if no file is attached.
func receive(conn *net.UnixConn) (req request, out *os.File, err error) {
	_ = conn.SetDeadline(time.Now().Add(idleTimeout))
	defer func() { _ = conn.SetDeadline(time.Time{}) }()
	if _, err := conn.Write([]byte{0}); err != nil {
		return req, nil, err
	}
	control := make([]byte, unix.CmsgLen(4)) // room for one file; the kernel closes any others
	_, n, _, _, err := conn.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return req, nil, err
	}
	if messages, _ := unix.ParseSocketControlMessage(control[:n]); len(messages) == 1 {
		if fds, _ := unix.ParseUnixRights(&messages[0]); len(fds) == 1 {
			out = os.NewFile(uintptr(fds[0]), "output")
		}
	}
	err = json.NewDecoder(io.LimitReader(conn, maxRequest)).Decode(&req)
	return req, out, err
}

func (r runner) answer(ctx context.Context, conn *net.UnixConn, req request, out *os.File) reply {
	specs, err := r.admit(conn, req, out)
	if err != nil || req.Op == opRegister {
		return reply{Refused: failureOf(err)}
	}
	vet := func() (program.User, error) { return r.catalog.source.Vet(specs[0]) }
	switch {
	case req.Op == opVet:
		_, err = vet()
	case specs[0].Fence != nil:
		call, _ := specs[0].fenceCall(req.Args) // admit has checked it
		err = Job{Command: program.Command{Argv: specs[0].Command}, Vet: vet, Fence: call}.execute(ctx, out)
	default:
		command := program.Command{
			Argv: slices.Concat(specs[0].Command, req.Args), Env: slices.Concat(specs[0].Agent, req.Env), Detached: req.Detached,
			Umask: specs[0].Umask,
		}
		// The script runs even if the daemon is gone.
		started := func() { _ = json.NewEncoder(conn).Encode(reply{Started: true}) }
		err = Job{Command: command, Vet: vet, Started: started}.execute(ctx, out)
	}
	return reply{Failed: failureOf(err)}
}

// admit returns the scripts that a request names, or why it is refused.
func (r runner) admit(conn *net.UnixConn, req request, out *os.File) ([]Spec, error) {
	daemon, err := r.authenticate(conn)
	if err != nil {
		return nil, err
	}
	if req.Op == opRegister && r.retire != nil && daemon.isUpgraded() {
		r.retire() // the socket starts the installed binary for the next request
	}
	if own := r.catalog.source.File; req.File != own {
		return nil, hint.New(fmt.Sprintf("it reads %s, and the daemon reads %s", own, req.File),
			"give its ExecStart= the daemon's --config with `systemctl edit`, and restart it")
	}
	namesOneScript := (req.Op == opVet || req.Op == opRun) && len(req.Scripts) == 1
	if !namesOneScript && req.Op != opRegister {
		return nil, errors.New("it does not understand the request")
	}
	specs, err := r.catalog.find(daemon, req.Scripts)
	if err != nil || req.Op != opRun {
		return specs, err
	}
	if info, err := out.Stat(); err != nil || info.Mode().Type() != os.ModeNamedPipe {
		return nil, errors.New("the script's output is not a pipe")
	}
	if specs[0].Agent != nil && r.confined {
		return nil, errConfined
	} else if specs[0].Agent != nil {
		return specs, specs[0].checkAction(req)
	}
	return specs, cmp.Or(specs[0].checkArguments(req.Args), checkEnvironment(req.Env))
}

// ProcessName returns the name of the process that has this command line, or "" if it begins with no program.
// The line may also be the title that a daemon gives itself, as in "nginx: master process /usr/sbin/nginx".
func ProcessName(commandLine string) string {
	words := strings.Fields(commandLine)
	if len(words) == 0 {
		return ""
	}
	return strings.TrimSuffix(words[0][strings.LastIndexByte(words[0], '/')+1:], ":")
}
