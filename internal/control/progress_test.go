package control

import (
	"context"
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
)

func TestWaitIsToldOnceItLastsAndWhenItChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var told []string
		listening := WithProgress(t.Context(), func(what string) { told = append(told, what) })
		_, end := BeginProgress(listening, "a quick step")
		time.Sleep(ProgressDelay - time.Millisecond)
		end()
		ctx, end := BeginProgress(listening, "a step that is over in time")
		SetProgress(ctx, "a slow step")
		time.Sleep(time.Minute + time.Millisecond)
		SetProgress(ctx, "the next")
		time.Sleep(interval)
		SetProgress(ctx, "the last, which is quick")
		end()
		time.Sleep(time.Minute)
		if want := []string{"a slow step", "the next"}; !slices.Equal(told, want) {
			t.Errorf("the listener is told %q, want %q", told, want)
		}
	})
}

func TestManyQuickStepsAreToldAsTheirWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var told []string
		began := time.Now()
		ctx, endAll := BeginProgress(WithProgress(t.Context(), func(what string) {
			if len(told) == 0 && time.Since(began) >= time.Second/2 {
				t.Errorf("the first word comes after %v", time.Since(began))
			}
			told = append(told, what)
		}), "the whole")
		step := func(what string, lasts time.Duration) {
			_, end := BeginProgress(ctx, what)
			time.Sleep(lasts)
			end()
		}
		for range 100 {
			step("a quick step", 33*time.Millisecond)
		}
		step("a slow step", time.Second/2)
		time.Sleep(time.Minute)
		endAll()
		if want := []string{"the whole", "a slow step"}; !slices.Equal(told, want) {
			t.Errorf("the listener is told %q, want %q", told, want)
		}
	})
}

func TestSlowQuerySaysWhatItWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := GetLeader.Handle(func(context.Context) (Leader, error) {
			time.Sleep(time.Second / 2)
			return Leader{Name: "vm1"}, nil
		})
		server := &http.Server{Handler: newMux([]Handler{slow}, zap.NewNop()), ReadHeaderTimeout: time.Second}
		near, far := net.Pipe()
		go func() { _ = server.Serve(&oneConnection{conn: far}) }() // it ends after that connection
		dial := func(context.Context, string, string) (net.Conn, error) { return near, nil }
		c := &Client{http: http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}}
		var told []string
		leader, err := GetLeader.Call(WithProgress(t.Context(), func(what string) { told = append(told, what) }), c)
		if err != nil || leader.Name != "vm1" || !slices.Equal(told, []string{"the cluster's leader"}) {
			t.Errorf("the answer is %+v, %v, after %q", leader, err, told)
		}
	})
}

// oneConnection is a listener that fails after its first connection.
type oneConnection struct{ conn net.Conn }

func (l *oneConnection) Accept() (net.Conn, error) {
	conn := l.conn
	l.conn = nil
	if conn == nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (*oneConnection) Close() error   { return nil }
func (*oneConnection) Addr() net.Addr { return &net.UnixAddr{} }
