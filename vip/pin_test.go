//go:build integration

package vip

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// withPinDir gives the test's goroutine a mount namespace with an empty pinDir. Its thread ends with the test.
func withPinDir(t *testing.T) {
	t.Helper()
	runtime.LockOSThread()
	must(t, unix.Unshare(unix.CLONE_NEWNS))
	must(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	must(t, unix.Mount("bpf", filepath.Dir(pinDir), "bpf", 0, ""))
	must(t, os.Mkdir(pinDir, 0o700))
}

func expectPins(t *testing.T, want int) {
	t.Helper()
	if pins, err := os.ReadDir(pinDir); err != nil || len(pins) != want {
		t.Errorf("pins %v, %v; want %d", pins, err, want)
	}
}

// revision counts the changes of an interface's ingress programs.
func (h *host) revision(link string) (n uint64) {
	h.in(func() {
		found, err := programsOn(h.link(link).Attrs().Index, ingress)
		must(h.t, err)
		n = found.Revision
	})
	return n
}

func TestPinnedProgramsAreReplacedInOneStep(t *testing.T) {
	aboutTCX(t)
	withPinDir(t)
	a, b := neighbours(t)
	cfg, open := testConfig(float4), Boottime()+time.Hour.Nanoseconds()
	a.arm(cfg).SetDeadline(open) // its process crashes
	a.bind(cfg)
	wire := newTap(b, a, "eth0")
	for _, c := range []struct {
		what    string
		prepare func()
		changes uint64
	}{
		{"with pins", func() {}, 1},
		{"after a daemon without pins", func() { unpin(cfg.Instance) }, 2},
		{"with pins again", func() {}, 1},
	} {
		c.prepare()
		before := a.revision("eth0")
		g := a.arm(cfg)
		if changes := a.revision("eth0") - before; changes != c.changes {
			t.Errorf("%s: %d changes, want %d", c.what, changes, c.changes)
		}
		if wire.answers(ping, float4, addrA) {
			t.Errorf("%s: the new gate is open", c.what)
		}
		if g.SetDeadline(open); !wire.answers(ping, float4, addrA) {
			t.Errorf("%s: the new gate does not open", c.what)
		}
		a.expectGates([]string{"lo", "eth0"}, cfg)
		expectPins(t, 2)
	}
	a.clear(cfg)
	expectPins(t, 0)
}

func TestReplacementLeavesOtherInstancesAlone(t *testing.T) {
	aboutTCX(t)
	withPinDir(t)
	a, _ := neighbours(t)
	own, other := testConfig(float4), testConfig(float6)
	other.Instance += ".other"
	a.arm(own)
	neighbour := a.arm(other)
	a.arm(own)
	must(t, a.check(neighbour))
	a.expectGates([]string{"lo", "eth0"}, own, other)
	expectPins(t, 4)
	a.clear(own)
	expectPins(t, 2)
}
