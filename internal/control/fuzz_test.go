package control

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"go.uber.org/zap"
)

// recorder is a daemon that keeps the last name it was called with.
type recorder struct {
	name  string
	asked bool
}

func (r *recorder) take(name string) error {
	r.name, r.asked = name, true
	return nil
}

// routes returns the server of a daemon that has the routes with names in their arguments, and some others.
func (r *recorder) routes(log *zap.Logger) http.Handler {
	act := func(context.Context) error { return r.take("") }
	target := func(_ context.Context, t Target) error { return r.take(t.Node) }
	return newMux([]Handler{
		GetLeader.Handle(func(context.Context) (Leader, error) { return Leader{}, r.take("") }),
		GetSimulate.Handle(func(_ context.Context, s Suppose) (Forecast, error) {
			return Forecast{}, r.take(strings.Join(slices.Concat(s.Fail, s.Lose, s.Pause), ""))
		}),
		PostInit.Handle(func(context.Context, Founding) (Formed, error) { return Formed{}, r.take("") }),
		PostJoin.Handle(func(_ context.Context, a JoinArguments) (Joined, error) { return Joined{}, r.take(a.Peer) }),
		PostLeave.Handle(func(context.Context, Leaving) error { return r.take("") }),
		PostRemove.Handle(func(_ context.Context, m Removal) error { return r.take(m.Node) }),
		PostTokenCreate.Handle(func(context.Context, TokenUse) (NewToken, error) { return NewToken{}, r.take("") }),
		PostTokenRevoke.Handle(func(_ context.Context, a RevokeArguments) error { return r.take(a.ID) }),
		PostTransfer.Handle(func(_ context.Context, t Transfer) (Moved, error) { return Moved{}, r.take(t.Node) }),
		PostDrill.Handle(func(_ context.Context, o DrillOrder) (Drill, error) { return Drill{}, r.take(o.Node) }),
		PostLogLevel.Handle(func(_ context.Context, l LogLevel) error { return r.take(l.Level) }),
		PostPause.Handle(target), PostResume.Handle(target),
		PostFreeze.Handle(act), PostThaw.Handle(act), PostRotate.Handle(act),
	}, log)
}

// FuzzOrders sends any bytes as the body of any order. The answer is JSON. The daemon is called if
// and only if the status is 200, and then with a name that is safe for the log.
func FuzzOrders(f *testing.F) {
	orders := []string{
		"init", "join", "leave", "remove", "transfer", "pause", "resume", "freeze", "thaw", "rotate", "token/create",
		"token/revoke", "log-level", "drill",
	}
	for i := range orders {
		for _, body := range []string{
			``, `{}`, `null`, `{"peer":"10.11.12.4"}`, `{"peer":"10.11.12.4","token":"vipd1.x"}`,
			`{"peer":"10.11.12.4","token":"a b"}`, `{"ttl_ms":60000,"uses":1}`, `{"ttl_ms":1e300,"uses":-1}`,
			`{"id":"9a"}`, `{"node":"vm2"}`, `{"node":"\u0000"}`, `{"node":1}`, `{"node":"vm2","hasty":true}`,
			`{"hasty":1}`, `{"kind":"transfer","node":"vm2"}`, `{"kind":"crash"}`, `{"kind":"crash","node":"vm2"}`,
			"{\"peer\":\"\xff\"}", `[{}]`, `{}}`,
		} {
			f.Add(uint8(i), []byte(body))
		}
	}
	f.Fuzz(func(t *testing.T, which uint8, body []byte) {
		d := new(recorder)
		w := httptest.NewRecorder()
		path := "/v1/" + orders[int(which)%len(orders)]
		d.routes(zap.NewNop()).ServeHTTP(w, fromUser(0, httptest.NewRequest(http.MethodPost, path, bytes.NewReader(body))))

		if !json.Valid(w.Body.Bytes()) {
			t.Errorf("the answer is not JSON: %q", w.Body)
		}
		if asked := w.Code == http.StatusOK; asked != d.asked {
			t.Errorf("status %d, but asked is %v", w.Code, d.asked)
		}
		if w.Code != http.StatusOK && w.Code != http.StatusBadRequest {
			t.Errorf("status %d, want 200 or 400", w.Code)
		}
		if len(d.name) > maxName || !utf8.ValidString(d.name) || strings.ContainsAny(d.name, "\x00\n\r\t \x1b") {
			t.Errorf("the daemon was asked about %q", d.name)
		}
	})
}

// FuzzSuppositions sends any query. The answer is JSON. The daemon is called if and only if the
// status is 200, and then with names that are safe for the log and that the client would encode
// alike.
func FuzzSuppositions(f *testing.F) {
	for _, query := range []string{
		"", "lose=vm1", "fail=web@vm1&lose=vm2&lose=vm3&pause=vm4", "fail=web", "lose=", "lose=%00", "%zz", "loose=vm1",
		"lose=vm1;pause=vm2", strings.Repeat("lose=a&", maxSupposed+1),
	} {
		f.Add(query)
	}
	f.Fuzz(func(t *testing.T, query string) {
		d := new(recorder)
		w := httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodGet, "/v1/simulate", nil)
		r.URL.RawQuery = query
		d.routes(zap.NewNop()).ServeHTTP(w, r)
		if !json.Valid(w.Body.Bytes()) {
			t.Errorf("the answer is not JSON: %q", w.Body)
		}
		if asked := w.Code == http.StatusOK; asked != d.asked || !asked && w.Code != http.StatusBadRequest {
			t.Errorf("status %d, but asked is %v", w.Code, d.asked)
		}
		if !utf8.ValidString(d.name) || strings.ContainsAny(d.name, "\x00\n\r\t \x1b") {
			t.Errorf("the daemon was asked about %q", d.name)
		}
		s, err := readSuppose(query)
		if err != nil {
			return
		}
		if back, err := readSuppose(s.query()); err != nil || !reflect.DeepEqual(s, back) {
			t.Errorf("%+v became %+v, %v", s, back, err)
		}
	})
}

// daemonThat is the client's end of a connection to a daemon that sends answer to each request.
func daemonThat(answer []byte) net.Conn {
	here, there := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, there) }()
	go func() {
		_, _ = there.Write(answer)
		_ = there.Close()
	}()
	return here
}

// FuzzAnswers lets the daemon answer any bytes. The client returns a result, or an error for people
// with a documented exit code.
func FuzzAnswers(f *testing.F) {
	for _, body := range []string{
		"{}", "null", "[]", `{"error":"no","hint":"do","code":3}`, `{"error":"no","code":99}`, `{"error":"\u001b[2J"}`,
		`{"cluster":{"detect_ms":1e99}}`, `{"time":"9999-12-31T23:59:59+23:59"}`, strings.Repeat("[", 10_001),
	} {
		for _, status := range []string{"200 OK", "400 Bad Request", "503 x", "302 Found\r\nLocation: http://x/", "101 Switching Protocols"} {
			f.Add([]byte("HTTP/1.1 " + status + "\r\nConnection: close\r\n\r\n" + body))
		}
	}
	for _, answer := range []string{
		"", "HTTP/1.1 200 OK\r\nContent-Length: 9223372036854775807\r\n\r\n{",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nffffffff\r\n{", "SSH-2.0-x\r\n",
	} {
		f.Add([]byte(answer))
	}
	f.Fuzz(func(t *testing.T, answer []byte) {
		c := NewClient("/run/vipd.sock", "vipd")
		c.http.Transport = &http.Transport{
			DisableKeepAlives: true,
			DialContext:       func(context.Context, string, string) (net.Conn, error) { return daemonThat(answer), nil },
		}
		status, err := GetStatus.Call(t.Context(), c)
		leave := PostLeave.Call(t.Context(), c, Leaving{})
		if (err == nil) && !bytes.Contains(answer, []byte("200")) {
			t.Errorf("%q was taken for %+v", answer, status)
		}
		for _, err := range []error{err, leave} {
			e, ok := errors.AsType[*Error](err)
			if err != nil && (!ok || e.Message == "" || ErrorOf(e).Code < CodeFailed || ErrorOf(e).Code > CodeNoLeader) {
				t.Errorf("not an error for people: %#v", err)
			}
		}
	})
}
