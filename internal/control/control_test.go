package control_test

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/control"
)

// listen claims a socket in a temporary directory and listens on the socket.
func listen(t *testing.T) (net.Listener, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "vipd.sock")
	socket, err := control.Claim(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Unlock() })
	l, err := socket.Listen(zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	return l, path
}

// serve serves the handlers until the test ends, and returns a client of them.
func serve(t *testing.T, handlers []control.Handler, log *zap.Logger) *control.Client {
	t.Helper()
	l, path := listen(t)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- control.Serve(ctx, l, handlers, log) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	return control.NewClient(path, "vipd")
}

// token is the only token that [stub] issues and accepts.
const token = "vipd1.stub"

// stub returns the handlers of a host vm1 that is in no cluster and knows no other member.
func stub() []control.Handler {
	return []control.Handler{
		control.GetStatus.Handle(func(context.Context) (control.Status, error) {
			return control.Status{Node: control.Node{Name: "vm1"}, Gate: control.Gate{Armed: true}}, nil
		}),
		control.GetLeader.Handle(func(context.Context) (control.Leader, error) {
			return control.Leader{}, &control.Error{Message: "this host belongs to no cluster", Advice: "join one", Code: control.CodeNoLeader}
		}),
		control.GetSimulate.Handle(answer[control.Suppose](control.Forecast{})),
		control.PostInit.Handle(answer[control.Founding](control.Formed{JoinCommand: "vipd join 10.11.12.4 --token " + token})),
		control.PostTokenCreate.Handle(answer[control.TokenUse](control.NewToken{Text: token})),
		control.PostTransfer.Handle(answer[control.Transfer](control.Moved{})),
		control.PostJoin.Handle(func(_ context.Context, a control.JoinArguments) (control.Joined, error) {
			if a.Token != token {
				return control.Joined{}, errors.New("the token is unknown")
			}
			return control.Joined{}, nil
		}),
		control.PostRemove.Handle(func(_ context.Context, r control.Removal) error {
			return control.UsageError("", "there is no member %q", r.Node)
		}),
		control.PostTokenRevoke.Handle(func(context.Context, control.RevokeArguments) error { return nil }),
		control.PostLogLevel.Handle(func(context.Context, control.LogLevel) error { return nil }),
		control.PostFreeze.Handle(func(context.Context) error { return nil }),
	}
}

func answer[A, R any](response R) func(context.Context, A) (R, error) {
	return func(context.Context, A) (R, error) { return response, nil }
}

// route is a route with arguments and a result.
type route[A, R any] interface {
	control.Route
	Call(context.Context, *control.Client, A) (R, error)
	Handle(func(context.Context, A) (R, error)) control.Handler
}

// carries checks that the arguments reach the handler of r unchanged, and the response the client.
func carries[A, R any](t *testing.T, r route[A, R], arguments A, response R) {
	t.Helper()
	handler := r.Handle(func(_ context.Context, got A) (R, error) {
		same(t, "the arguments of "+r.Pattern(), arguments, got, nil)
		return response, nil
	})
	got, err := r.Call(t.Context(), serve(t, []control.Handler{handler}, zap.NewNop()), arguments)
	same(t, r.Pattern(), response, got, err)
}

// test/simulate checks what the routes promise, against the real daemon.
func TestSocketCarriesArgumentsAndResponses(t *testing.T) {
	now := time.Date(2027, 1, 5, 12, 0, 0, 1, time.UTC)
	use := control.TokenUse{TTL: control.Millis(time.Hour), Uses: 2}
	history := control.History{Time: now, Changes: []control.Change{{To: "vm1"}}, Days: []control.Day{}}
	carries(t, control.GetHistory, 0, history)
	carries(t, control.GetHistory, time.Hour, history)
	carries(t, control.GetSimulate, control.Suppose{Fail: []string{"web@vm1"}, Lose: []string{"vm2", "vm3"}, Pause: []string{"vm4"}},
		control.Forecast{Before: "vm2", Members: []control.ForecastMember{{Name: "vm2", Priority: 100}}})
	carries(t, control.GetEvidence, control.Period{From: now, To: now.Add(time.Minute)}, control.Evidence{Members: []control.Account{{Name: "vm1"}}})
	carries(t, control.PostInit, control.Founding{Force: true, Uses: 2}, control.Formed{Node: "vm1", TokenUse: use, Already: true})
	carries(t, control.PostJoin, control.JoinArguments{Peer: "10.11.12.4", Token: token}, control.Joined{Members: []string{"vm1", "vm2"}})
	carries(t, control.PostTransfer, control.Transfer{Node: "vm2", Hasty: true, At: now}, control.Moved{From: "vm1", To: "vm2", Term: 2})
	carries(t, control.PostTokenCreate, use, control.NewToken{Text: token, Expires: now, TokenUse: use})
}

func TestSocketCarriesErrors(t *testing.T) {
	for _, code := range []int{control.CodeFailed, control.CodeUsage, control.CodeNoLeader} {
		want := &control.Error{Message: "no", Advice: "try this", Details: "more", Code: code}
		client := serve(t, []control.Handler{
			control.GetLeader.Handle(func(context.Context) (control.Leader, error) { return control.Leader{}, want }),
			control.PostPause.Handle(func(context.Context, control.Target) error { return want }),
			control.PostThaw.Handle(func(context.Context) error { return want }),
		}, zap.NewNop())
		_, err := control.GetLeader.Call(t.Context(), client)
		for _, err := range []error{err, control.PostPause.Call(t.Context(), client, control.Target{}), control.PostThaw.Call(t.Context(), client)} {
			got, _ := errors.AsType[*control.Error](err)
			same(t, "the error", want, got, nil)
		}
	}
}

func TestACommandAfterItsContextEndedIsCancelled(t *testing.T) {
	ended, end := context.WithCancel(t.Context())
	end()
	if err := control.PostFreeze.Call(ended, serve(t, stub(), zap.NewNop())); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
}

func same[A any](t *testing.T, what string, want, got A, err error) {
	t.Helper()
	done(t, what, err)
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("%s (-want +got):\n%s", what, d)
	}
}

func done(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

func refused(t *testing.T, what string, err error, code int) {
	t.Helper()
	e, ok := errors.AsType[*control.Error](err)
	if !ok || e.Code != code {
		t.Errorf("%s: %#v, want an Error with code %d", what, err, code)
	}
}

func TestTheServerAddsWhatFollowsFromTheStatus(t *testing.T) {
	vm1 := serve(t, stub(), zap.NewNop())
	s, err := control.GetStatus.Call(t.Context(), vm1)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"this host is in no cluster (hint: to join one, `vipd token create` on a member prints " +
		"the command to run here; only if there is none yet, `vipd init` bootstraps one)"}
	if d := cmp.Diff(want, s.Warnings); d != "" {
		t.Errorf("warnings (-want +got):\n%s", d)
	}
}

// TestMain keeps the paths of sockets short: t.TempDir() below a long TMPDIR would not fit into
// sun_path.
func TestMain(m *testing.M) {
	if len(os.TempDir()) > 20 {
		_ = os.Setenv("TMPDIR", "/tmp")
	}
	os.Exit(m.Run())
}
