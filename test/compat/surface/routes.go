package surface

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// Routes calls each of [control.Routes], and lists the route, its parameters and the fields
// of its answer. A route counts only if the daemon at socket accepts it and its parameters. No command is executed.
func Routes(t testing.TB, socket string) []string {
	t.Helper()
	recorder, requests := record(t)
	client := reflect.ValueOf(control.NewClient(recorder, ""))
	var lines []string
	for _, route := range control.Routes() {
		call := reflect.ValueOf(route).MethodByName("Call")
		signature := call.Type()
		args := []reflect.Value{reflect.ValueOf(t.Context()), client}
		for i := len(args); i < signature.NumIn(); i++ {
			args = append(args, filled(signature.In(i)))
		}
		call.Call(args)
		r := <-requests
		if refusal := r.refusal(t, socket); refusal != "" {
			t.Errorf("the daemon refuses %s: %s", r.route(), refusal)
			continue
		}
		lines = append(lines, "route "+r.route())
		for _, name := range r.parameters() {
			lines = append(lines, "route "+r.route()+" parameter "+name)
		}
		if signature.NumOut() == 2 {
			lines = append(lines, JSON(r.route(), signature.Out(0))...)
		}
	}
	return append(lines, JSON("error", reflect.TypeFor[control.Error]())...)
}

// request is what the client has sent.
type request struct {
	method string
	url    *url.URL
	body   map[string]json.RawMessage
}

func (r request) route() string { return r.method + " " + r.url.Path }

// parameters returns the names in the query and in the body.
func (r request) parameters() []string {
	return slices.AppendSeq(slices.Collect(maps.Keys(r.body)), maps.Keys(r.url.Query()))
}

// lastField is no parameter of any command, and sorts after all of them.
const lastField = "~"

// refusal sends r to a daemon, and returns the answer if that lacks the route or a parameter. A command gets a further
// field. The daemon names the first field that it does not know, and does not act on the meaningless arguments.
func (r request) refusal(t testing.TB, socket string) string {
	t.Helper()
	var body []byte
	if r.method == http.MethodPost {
		fields := map[string]json.RawMessage{lastField: json.RawMessage("0")}
		maps.Copy(fields, r.body)
		body, _ = json.Marshal(fields) // they have just been decoded
	}
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}
	defer transport.CloseIdleConnections()
	sent, err := http.NewRequestWithContext(t.Context(), r.method, "http://vipd"+r.url.RequestURI(), bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	response, err := transport.RoundTrip(sent)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	lacksRoute := bytes.Contains(answer, []byte("vipd has no "+r.route()))
	lacksParameter := r.method == http.MethodPost && !bytes.Contains(answer, []byte(lastField))
	if lacksRoute || lacksParameter {
		return string(answer)
	}
	return ""
}

// record serves a socket that notes each request, and answers nothing.
func record(t testing.TB) (socket string, requests <-chan request) {
	t.Helper()
	socket = filepath.Join(t.TempDir(), "s")
	l, err := new(net.ListenConfig).Listen(t.Context(), "unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	seen := make(chan request, 1)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		found := request{method: r.Method, url: r.URL}
		_ = json.NewDecoder(r.Body).Decode(&found.body) // a question has no body
		seen <- found
	})}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return socket, seen
}

// filled returns a value in which nothing is zero, so that the client sends all of it.
func filled(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	switch {
	case t == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(1e9, 0)))
	case t == reflect.TypeFor[netip.AddrPort]():
		v.Set(reflect.ValueOf(netip.MustParseAddrPort("192.0.2.1:80")))
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			v.Field(i).Set(filled(t.Field(i).Type))
		}
	case t.Kind() == reflect.Slice:
		v.Set(reflect.Append(v, filled(t.Elem())))
	case t.Kind() == reflect.String:
		v.SetString("x")
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1e9)
	case v.CanUint():
		v.SetUint(1)
	default:
		panic("teach filled the type " + t.String())
	}
	return v
}
