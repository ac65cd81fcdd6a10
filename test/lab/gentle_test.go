//go:build integration

package lab

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/deploy"
)

// While a connection is open, the shipped script drops new connections and does not stop the
// service yet.
func TestTheGentleNotifyScriptStopsTheServiceAfterTheLastConnection(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 1})
	h := l.Hosts[0]
	for address, option := range map[string]string{l.Floating.String(): "", "2001:db8::7": " nodad"} {
		t.Run(address, func(t *testing.T) {
			if err := h.IP("addr replace " + address + " dev lo" + option); err != nil {
				t.Fatal(err)
			}
			called := filepath.Join(t.TempDir(), "called")
			install(t, h, map[string]string{
				"systemctl":        "#!/bin/sh\necho \"$@\" >" + called + "\n",
				"notify-gently.sh": strings.Replace(deploy.NotifyGently, "DRAIN_TIME=0.2 ", "DRAIN_TIME=60 ", 1),
			})
			service := net.JoinHostPort(address, "80")
			closeBoth := openConnection(t, h, service)

			ended := make(chan Result)
			go func() {
				r, _ := h.Exec(context.WithoutCancel(t.Context()), "env", "PATH="+h.Dir+":"+os.Getenv("PATH"), "VIPD_ADDRESSES="+address,
					filepath.Join(h.Dir, "notify-gently.sh"), "INSTANCE", "vipd", "BACKUP", "100")
				ended <- r
			}()
			if err := WaitFor(long, func() (bool, error) { return dropped(h, service), nil }); err != nil {
				t.Errorf("new connections: %v", err)
			}
			if text, err := os.ReadFile(called); err == nil {
				t.Errorf("a connection is open, but systemctl was called: %s", text)
			}
			closeBoth()
			if r := <-ended; r.Code != 0 || r.Stdout+r.Stderr != "" {
				t.Errorf("exit status %d, %s%s", r.Code, r.Stdout, r.Stderr)
			}
			if text, _ := os.ReadFile(called); string(text) != "stop --no-block apache2\n" {
				t.Errorf("in the end systemctl was called with %q", text)
			}
		})
	}
}

func install(t *testing.T, h *Host, scripts map[string]string) {
	t.Helper()
	for name, text := range scripts {
		if _, err := h.WriteFile(name, text, 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

// openConnection listens at an address of the host and opens a connection to it. The returned function
// closes both ends of the connection.
func openConnection(t *testing.T, h *Host, address string) (closeBoth func()) {
	t.Helper()
	var ends [2]net.Conn
	err := h.ns.within(func() error {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return err
		}
		t.Cleanup(func() { listener.Close() })
		client, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		server, err := listener.Accept()
		ends = [2]net.Conn{client, server}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		for _, end := range ends {
			end.Close()
		}
	}
}

// dropped reports whether the host drops a new connection to an address of its own.
func dropped(h *Host, address string) bool {
	err := h.ns.within(func() error {
		conn, err := net.DialTimeout("tcp", address, 100*time.Millisecond)
		if err == nil {
			conn.Close()
		}
		return err
	})
	timeout, ok := errors.AsType[net.Error](err)
	return ok && timeout.Timeout()
}
