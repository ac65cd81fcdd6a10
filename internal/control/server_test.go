package control_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/internal/control"
)

func TestWhatIsAskedWronglyIsRefusedAndSaysWhy(t *testing.T) {
	l, path := listen(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go control.Serve(ctx, l, stub(), zap.NewNop())

	tests := map[string]struct {
		method, path, body string
		status             int
		want               string
	}{
		"unknown path":     {"GET", "/v1/weather", "", 400, `{"error":"vipd has no GET /v1/weather","code":2}`},
		"wrong method":     {"POST", "/v1/status", "", 400, `{"error":"vipd has no POST /v1/status","code":2}`},
		"no peer":          {"POST", "/v1/join", "", 400, `{"error":"join needs the address of a member","code":2}`},
		"no node":          {"POST", "/v1/remove", "{}", 400, `{"error":"remove needs the name of a member","code":2}`},
		"unknown key":      {"POST", "/v1/init", `{"forced":true}`, 400, `{"error":"read the request: json: unknown field \"forced\"","code":2}`},
		"two objects":      {"POST", "/v1/init", `{}{}`, 400, `{"error":"read the request: something follows the JSON object","code":2}`},
		"not JSON":         {"POST", "/v1/init", `init`, 400, `{"error":"read the request: invalid character 'i' looking for beginning of value","code":2}`},
		"a line in a name": {"POST", "/v1/join", `{"peer":"a\nb"}`, 400, `{"error":"the peer \"a\\nb\" contains characters that are invalid in a name","code":2}`},
		"a long name":      {"POST", "/v1/transfer", `{"node":"` + strings.Repeat("a", 300) + `"}`, 400, `{"error":"the node is longer than 261 bytes","code":2}`},
		"no yes or no": {
			"POST", "/v1/transfer", `{"hasty":"yes"}`, 400,
			`{"error":"read the request: json: cannot unmarshal string into Go struct field Transfer.hasty of type bool","code":2}`,
		},
		"freeze with words": {"POST", "/v1/freeze", `{"node":"vm1"}`, 400, `{"error":"read the request: json: unknown field \"node\"","code":2}`},
		"an odd token": {
			"POST", "/v1/join", `{"peer":"vm1","token":"vipd1.a b"}`, 400,
			`{"error":"the token is too long or contains invalid characters","code":2}`,
		},
		"a long token": {
			"POST", "/v1/join", `{"peer":"vm1","token":"` + strings.Repeat("a", 300) + `"}`, 400,
			`{"error":"the token is too long or contains invalid characters","code":2}`,
		},
		"no use": {
			"POST", "/v1/token/create", "", 400,
			`{"error":"a token cannot be valid for 0s","hint":"give it from 1m to 30d, for example --ttl 1h","code":2}`,
		},
		"too long a use": {
			"POST", "/v1/token/create", `{"ttl_ms":2592001000,"uses":1}`, 400,
			`{"error":"a token cannot be valid for 720h0m1s","hint":"give it from 1m to 30d, for example --ttl 1h","code":2}`,
		},
		"no host": {
			"POST", "/v1/token/create", `{"ttl_ms":60000}`, 400,
			`{"error":"a token cannot be valid for 0 hosts","hint":"give it from 1 to 100 uses, for example --uses 2","code":2}`,
		},
		"too many hosts": {
			"POST", "/v1/token/create", `{"ttl_ms":60000,"uses":101}`, 400,
			`{"error":"a token cannot be valid for 101 hosts","hint":"give it from 1 to 100 uses, for example --uses 2","code":2}`,
		},
		"no token":   {"POST", "/v1/token/revoke", "", 400, `{"error":"revoke needs the id of a token","code":2}`},
		"a question": {"GET", "/v1/freeze", "", 400, `{"error":"vipd has no GET /v1/freeze","code":2}`},
		"a check nowhere": {
			"GET", "/v1/simulate?fail=appsvc", "", 400,
			`{"error":"\"appsvc\" does not say which check on which host","hint":"write CHECK@NODE, for example appsvc@vm1","code":2}`,
		},
		"an odd event":   {"GET", "/v1/simulate?loose=vm1", "", 400, `{"error":"simulate knows no \"loose\", only fail, lose and pause","code":2}`},
		"lots of events": {"GET", "/v1/simulate?" + strings.Repeat("lose=vm1&", 65), "", 400, `{"error":"more than 64 assumptions at once","code":2}`},
		"a long body":    {"POST", "/v1/init", strings.Repeat(" ", 5000), 400, `{"error":"the request is longer than 4096 bytes","code":2}`},
		"no level": {
			"POST", "/v1/log-level", `{"level":"loud"}`, 400,
			`{"error":"the log has no level \"loud\"","hint":"give one of debug, info, warn, error","code":2}`,
		},
		"in no cluster": {
			"GET", "/v1/leader", "", 503,
			`{"error":"this host belongs to no cluster","hint":"join one","code":3}`,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			status, body := ask(t, path, test.method, test.path, test.body)
			if status != test.status {
				t.Errorf("status %d, want %d", status, test.status)
			}
			if d := cmp.Diff(test.want+"\n", body); d != "" {
				t.Errorf("answer (-want +got):\n%s", d)
			}
		})
	}
}

// ask sends one request to the socket at path without the [control.Client].
func ask(t *testing.T, socket, method, path, body string) (int, string) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("unix", socket)
		},
	}}
	request, err := http.NewRequestWithContext(t.Context(), method, "http://vipd"+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(text)
}

func TestTheLogSaysWhoGaveAnOrderAndWhatBecameOfItAndNothingOfQuestions(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	vm1 := serve(t, stub(), zap.New(core))
	if _, err := control.PostInit.Call(t.Context(), vm1, control.Founding{}); err != nil {
		t.Fatal(err)
	}
	if _, err := control.GetStatus.Call(t.Context(), vm1); err != nil {
		t.Fatal(err)
	}
	if _, err := control.PostTransfer.Call(t.Context(), vm1, control.Transfer{Node: "vm1"}); err != nil {
		t.Fatal(err)
	}
	refused(t, "remove", control.PostRemove.Call(t.Context(), vm1, control.Removal{Node: "vm9"}), control.CodeUsage)

	var got []string
	for _, entry := range logs.All() {
		fields := entry.ContextMap()
		if _, timed := fields["took"]; timed == strings.Contains(entry.Message, "an operator") {
			t.Errorf("%s: took %v", entry.Message, fields["took"])
		}
		delete(fields, "took")
		got = append(got, fmt.Sprint(entry.Message, " ", fields))
	}
	who := fmt.Sprintf("pid:%d uid:%d", os.Getpid(), os.Getuid())
	want := []string{
		"an operator ran a command map[arguments:{false 0} order:/v1/init " + who + "]",
		"the command succeeded map[arguments:{false 0} order:/v1/init " + who + "]",
		"an operator ran a command map[arguments:{vm1 false false 0001-01-01 00:00:00 +0000 UTC false} order:/v1/transfer " + who + "]",
		"the command succeeded map[arguments:{vm1 false false 0001-01-01 00:00:00 +0000 UTC false} order:/v1/transfer " + who + "]",
		"an operator ran a command map[arguments:{vm9 {false} false} order:/v1/remove " + who + "]",
		"the command failed map[arguments:{vm9 {false} false} error:there is no member \"vm9\" order:/v1/remove " + who + "]",
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("log (-want +got):\n%s", d)
	}
}

// TestATokenIsInNoLog lets a host join with good and bad tokens, and reads the log as in a file.
func TestATokenIsInNoLog(t *testing.T) {
	var lines bytes.Buffer
	core := zapcore.NewCore(zapcore.NewJSONEncoder(zap.NewProductionEncoderConfig()), zapcore.AddSync(&lines), zap.DebugLevel)
	vm1 := serve(t, stub(), zap.New(core))
	if _, err := control.PostInit.Call(t.Context(), vm1, control.Founding{}); err != nil {
		t.Fatal(err)
	}
	if _, err := control.PostTokenCreate.Call(t.Context(), vm1, control.TokenUse{TTL: control.Millis(time.Hour), Uses: 1}); err != nil {
		t.Fatal(err)
	}
	_, err := control.PostJoin.Call(t.Context(), vm1, control.JoinArguments{Peer: "10.11.12.4", Token: "vipd1.other"})
	refused(t, "join with a token that there is not", err, control.CodeFailed)
	_, err = control.PostJoin.Call(t.Context(), vm1, control.JoinArguments{Peer: "10.11.12.4", Token: token + " "})
	refused(t, "join with what is no token", err, control.CodeUsage)
	if _, err := control.PostJoin.Call(t.Context(), vm1, control.JoinArguments{Peer: "10.11.12.4", Token: token}); err != nil {
		t.Fatal(err)
	}
	if got := lines.String(); strings.Contains(got, "vipd1.") || !strings.Contains(got, `"arguments":{"peer":"10.11.12.4"}`) {
		t.Errorf("want the peer and no token in\n%s", got)
	}
}

func TestWhoAskedForTheEndIsToldOfIt(t *testing.T) {
	l, path := listen(t)
	ctx, cancel := context.WithCancel(t.Context())
	leave := control.PostLeave.Handle(func(context.Context, control.Leaving) error {
		cancel() // the server ends before the answer is sent
		return nil
	})
	ended := make(chan error, 1)
	go func() {
		ended <- control.Serve(ctx, l, []control.Handler{leave}, zap.NewNop())
	}()
	if err := control.PostLeave.Call(t.Context(), control.NewClient(path, "vipd"), control.Leaving{}); err != nil {
		t.Errorf("leave: %v", err)
	}
	if err := <-ended; err != nil {
		t.Errorf("Serve: %v", err)
	}
}

func TestServeSaysWhenItsListenerBreaks(t *testing.T) {
	l, _ := listen(t)
	_ = l.Close()
	if err := control.Serve(t.Context(), l, stub(), zap.NewNop()); err == nil {
		t.Error("Serve on a closed listener: no error")
	}
}
