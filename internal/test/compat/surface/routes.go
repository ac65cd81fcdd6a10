package surface

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/control"
)

// Routes calls each method of [control.Daemon] through the client, and lists the route, its parameters and
// the fields of its answer. A route counts only if the server at socket accepts it and its parameters.
func Routes(t testing.TB, socket string) []string {
	t.Helper()
	recorder, requests := record(t)
	var lines []string
	for method := range reflect.TypeFor[control.Daemon]().Methods() {
		args := []reflect.Value{reflect.ValueOf(t.Context())}
		for i := 1; i < method.Type.NumIn(); i++ {
			args = append(args, filled(method.Type.In(i)))
		}
		call := func(socket string) string {
			results := reflect.ValueOf(control.NewClient(socket, "")).MethodByName(method.Name).Call(args)
			return fmt.Sprint(results[len(results)-1])
		}
		call(recorder)
		r := <-requests
		if refusal := call(socket); strings.HasPrefix(refusal, "vipd has no ") || strings.HasPrefix(refusal, "read the request") {
			t.Errorf("%s: %s", r.route, refusal)
			continue
		}
		lines = append(lines, "route "+r.route)
		for _, name := range r.parameters {
			lines = append(lines, "route "+r.route+" parameter "+name)
		}
		if method.Type.NumOut() == 2 {
			lines = append(lines, JSON(r.route, method.Type.Out(0))...)
		}
	}
	return append(lines, JSON("error", reflect.TypeFor[control.Error]())...)
}

type request struct {
	route      string
	parameters []string // in the query and in the body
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
		found := request{route: r.Method + " " + r.URL.Path}
		var body map[string]json.RawMessage
		_ = json.NewDecoder(r.Body).Decode(&body) // a question has no body
		for name := range body {
			found.parameters = append(found.parameters, name)
		}
		for name := range r.URL.Query() {
			found.parameters = append(found.parameters, name)
		}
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
