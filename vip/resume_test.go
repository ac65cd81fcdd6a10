//go:build integration

package vip

import (
	"testing"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sys/unix"
)

func TestAdoptControlsOldAndNewPrograms(t *testing.T) {
	onBothKernels(t, func(t *testing.T, older bool) {
		a, b := neighbours(t)
		a.older = older
		cfg, open := testConfig(float4), Boottime()+time.Hour.Nanoseconds()
		old := a.arm(cfg)
		a.bind(cfg)
		old.SetDeadline(open)
		long := b.connect(a.listen("tcp", float4+":0"), float4)
		var g *Gate
		a.in(func() {
			var err error
			g, err = Adopt(cfg, func(name string) int {
				fd, err := unix.FcntlInt(uintptr(old.Descriptors()[name]), unix.F_DUPFD_CLOEXEC, 0)
				must(t, err)
				return fd
			}, zap.NewNop())
			must(t, err)
		})
		defer g.Close()
		g.hasTCX = func() (bool, error) { return old.tcx, nil }
		wire := newTap(b, a, "eth0")
		for _, programs := range []string{"old", "new"} {
			for _, deadline := range []int64{0, open} {
				if g.SetDeadline(deadline); wire.answers(ping, float4, addrA) != (deadline > 0) {
					t.Errorf("the %s programs ignore the deadline %d", programs, deadline)
				}
			}
			must(t, a.check(g))
			a.expectGates([]string{"lo", "eth0"}, cfg)
		}
		long.expectAlive(t)
	})
}
