package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/lab"
)

// The program of the test is also the attacker, as the command itself is.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && (os.Args[1] == strikeWord || os.Args[1] == enrolWord) {
		main()
	}
	os.Exit(m.Run())
}

func TestEachAttackHasANameOfItsOwn(t *testing.T) {
	seen := map[string]bool{}
	for _, a := range attacks(loot{}) {
		if a.name == "" || a.does == "" || seen[a.name] {
			t.Errorf("the name %q is empty or there twice, or it does nothing", a.name)
		}
		if seen[a.name] = true; a.callers > 0 && a.speak == nil {
			t.Errorf("%s says nothing", a.name)
		}
	}
}

// serveTLS is a server that reads until the connection ends, over a real socket.
func serveTLS(t *testing.T) (address string, heard <-chan string, ended <-chan error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	words, why := make(chan string, 1), make(chan error, 1)
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		conn := tls.Server(c, &tls.Config{Certificates: []tls.Certificate{forge()}, MinVersion: tls.VersionTLS13, NextProtos: []string{joinProtocol}})
		text, err := io.ReadAll(io.LimitReader(conn, 200))
		words <- string(text)
		why <- err
	}()
	return l.Addr().String(), words, why
}

func give(t *testing.T, address string, speak speech) {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	go speak(context.WithoutCancel(t.Context()), c)
}

// An attack that the server does not understand proves nothing.
func TestKeyUpdatesAreUnderstood(t *testing.T) {
	address, heard, _ := serveTLS(t)
	give(t, address, sealed(keyUpdates))
	if got := <-heard; len(got) != 200 || !strings.HasPrefix(got, "POST /enrol ") ||
		!strings.HasSuffix(got, "\r\n\r\n"+strings.Repeat(" ", 200-len(strings.TrimRight(got, " ")))) {
		t.Errorf("heard %q", got)
	}
}

func TestEachHelloIsWhatItIsMeantToBe(t *testing.T) {
	tests := map[string]struct {
		speak speech
		want  string
	}{
		"renegotiation":          {sealed(renegotiation), "tls: received unexpected handshake message of type *tls.clientHelloMsg"},
		"in the clear":           {inTheClear, "local error: tls: bad record MAC"},
		"16 MiB":                 {claimedHello, "tls: handshake message of length 16777215 bytes exceeds maximum of 65536 bytes"},
		"64 KiB":                 {hugeHello(), ""}, // a valid client hello
		"byte by byte":           {bytewiseHello(), ""},
		"TLS 1.2":                {withTLS(oldTLS()), "tls: client offered only unsupported versions: [303]"},
		"of a version of before": {say(oldFrame("{}")), "tls: first record does not look like a TLS handshake"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			address, _, ended := serveTLS(t)
			ctx, cancel := context.WithCancel(t.Context())
			give(t, address, func(_ context.Context, c net.Conn) {
				defer context.AfterFunc(ctx, func() { c.Close() })()
				if test.want == "" {
					c = contented{c}
				}
				test.speak(ctx, c)
			})
			defer cancel()
			if d := cmp.Diff(test.want, says(<-ended)); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
}

// contented is a connection that sends no more after the first answer.
type contented struct{ net.Conn }

func (c contented) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		_ = c.Conn.(*net.TCPConn).CloseWrite()
	}
	return n, err
}

func says(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func TestJudgement(t *testing.T) {
	h := &lab.Host{Name: "vm1"}
	before := size{memory: 20 << 20, files: 20}
	well := sight{most: before, probe: answers{asked: 1}, status: answers{asked: 1}, holder: &control.Holder{Name: "vm1", Term: 2}}
	tests := map[string]struct {
		spoil func(*sight)
		want  string
	}{
		"well":          {func(*sight) {}, ""},
		"memory":        {func(v *sight) { v.most.memory += memoryLimit + 1<<20 }, "vm1: 65 MiB more"},
		"descriptors":   {func(v *sight) { v.most.files += filesLimit + 1 }, "vm1: 301 descriptors more"},
		"death":         {func(v *sight) { v.lives = 1 }, "vm1: its daemon ended"},
		"term":          {func(v *sight) { v.holder.Term = 3 }, "vm1: the holder changed 1 times, to vm1 in term 3"},
		"slow probe":    {func(v *sight) { v.probe.slowest = 2 * time.Second }, "vm1: probe took 2s"},
		"no status":     {func(v *sight) { v.status.note(0, errors.New("no")) }, "vm1: status failed 1 of 2 times: no"},
		"as it must be": {func(v *sight) { v.probe.slowest, v.status.slowest = answerLimit, statusLimit }, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := &stage{Stage: &lab.Stage{Lab: &lab.Lab{Hosts: []*lab.Host{h}}}, term: 2, idle: map[*lab.Host]size{h: before}}
			v := well
			holder := *well.holder
			v.holder = &holder
			test.spoil(&v)
			r := row{seen: map[*lab.Host]sight{h: v}}
			s.judgeOne(&r, h)
			if d := cmp.Diff(test.want, strings.Join(append(r.faults, r.late...), "; ")); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
}

func TestWhatIsAskedForWrongly(t *testing.T) {
	var out, complaints bytes.Buffer
	code := run(t.Context(), []string{"-only", "idle,nonsense"}, &out, &complaints)
	if code != 2 || !strings.HasPrefix(complaints.String(), `attack: there is no attack "nonsense"; there are none, idle, `) {
		t.Errorf("exit code %d: %s", code, complaints.String())
	}
}
