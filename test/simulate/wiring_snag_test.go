package simulate

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/internal/daemon"
)

// snag holds up the next call of something until it is released.
type snag struct{ armed atomic.Pointer[chan struct{}] }

func (s *snag) pass() {
	if released := s.armed.Swap(nil); released != nil {
		<-*released
	}
}

func (r *rig) arm(s *snag) (release func()) {
	released := make(chan struct{})
	release = sync.OnceFunc(func() { close(released) })
	r.releases = append(r.releases, release)
	s.armed.Store(&released)
	return release
}

// catch arms s, and waits until a call is held up.
func (r *rig) catch(s *snag) (release func()) {
	r.t.Helper()
	release = r.arm(s)
	r.within(2*time.Second, "a call is held up", func() bool { return s.armed.Load() == nil })
	return release
}

// slowKernel is a kernel whose renewal of the addresses may hang, and the agent with it.
type slowKernel struct {
	daemon.Kernel
	*snag
}

func (k slowKernel) Bind(validFor time.Duration) error {
	k.pass()
	return k.Kernel.Bind(validFor)
}

// inKernelOfVM1 is a set-up.
func (s *snag) inKernelOfVM1(h *host) {
	if h.name == "vm1" {
		rewiring(func(_ *vipd, cfg *daemon.Config) { cfg.Kernel = slowKernel{cfg.Kernel, s} })(h)
	}
}

// hangAgent keeps the agent of vm1 from learning anything; see [snag.inKernelOfVM1].
func (r *rig) hangAgent(s *snag) (release func()) {
	r.t.Helper()
	r.mu.Lock()
	r.vm1.disturb(time.Hour)
	r.mu.Unlock()
	return r.catch(s)
}
