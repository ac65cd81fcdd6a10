//go:build integration

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/tier"
)

// gates lists the sockets for which the kernel has a gate.
func gates(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("tc", "filter", "show", "dev", "lo", "ingress").CombinedOutput()
	if err != nil {
		t.Fatalf("tc: %v: %s (package iproute2)", err, out)
	}
	var found []string
	for line := range strings.Lines(string(out)) {
		_, label, ok := strings.Cut(line, "vipd_fence ")
		if words := strings.Fields(label); ok && (len(found) == 0 || found[len(found)-1] != filepath.Base(words[1])) {
			found = append(found, filepath.Base(words[1]))
		}
	}
	return strings.Join(found, " ")
}

// stop ends the daemon in order.
func (d *aDaemon) stop() {
	d.Helper()
	d.signal(syscall.SIGTERM)
	if err := d.cmd.Wait(); err != nil {
		d.Errorf("SIGTERM: %v, want an orderly end\n%s", err, d.log)
	}
}

// The gate exists from the boot on, as long as another member may hold the address, whether vipd
// runs or not. The gate disturbs nobody.
func TestTheGateStaysWhileTheDaemonIsStopped(t *testing.T) {
	tier.CI(t)
	config := theHost(t)
	expect := func(when, want string) {
		t.Helper()
		if got := gates(t); got != want {
			t.Errorf("%s there are gates for %q, want %q", when, got, want)
		}
	}
	closes := func() {
		t.Helper()
		if got := vipd(t, "close", "--config", config); got != (outcome{}) {
			t.Errorf("close: %+v", got)
		}
	}
	closes()
	closes()
	expect("after the boot", "vipd.sock")
	d := start(t, config, nil)
	d.answers("status")
	d.stop()
	expect("after the end of a daemon in no cluster", "")

	closes()
	d = start(t, config, nil)
	d.answers("init")
	d.answers("leader")
	if got := vipd(t, "close", "--config", config); got.Code != control.CodeFailed || !strings.Contains(got.Stderr, "a daemon is already running") {
		t.Errorf("close beside a daemon: %+v", got)
	}
	d.stop()
	expect("after the end of a member", "vipd.sock")

	// The address moves to another instance, whose daemon has another socket.
	text, err := os.ReadFile(config)
	if err != nil {
		t.Fatal(err)
	}
	other := filepath.Join(filepath.Dir(config), "other.yaml")
	write(t, other, strings.ReplaceAll(string(text), "vipd.sock", "other.sock"))
	d = start(t, other, nil)
	d.answers("leader")
	expect("while a daemon with another socket holds", "other.sock")
	d.stop()
	if got := vipd(t, "release", "--config", other); got != (outcome{Stderr: gateGone}) {
		t.Errorf("release: %+v", got)
	}
	expect("after vipd release", "")
}
