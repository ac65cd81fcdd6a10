package kernel

import (
	"go.uber.org/zap"

	"github.com/vipd/vipd/vip"
)

// This file carries a group's gate and routes over `vipd restart`. Arming a new gate would close it until the next
// lease. So the new process inherits the map with the deadline, and the old programs keep running on it.

// Adopt continues with the gate of the previous process. If this one cannot use that gate, a new one replaces it. Until
// settled is closed, Check leaves the old programs in place: replacing them can take longer than the lease has left.
func (k *Linux) Adopt(settled <-chan struct{}) error {
	cfg := k.Config()
	if len(cfg.Addresses) > 0 {
		g, err := vip.Adopt(cfg, func(name string) int { return k.process.Descriptor(name + " " + cfg.Instance) }, k.log)
		if err != nil {
			k.log.Warn("cannot continue with the previous gate; arming a new one", zap.Error(err))
			return k.Arm()
		}
		k.gate.Store(g)
		k.settling.Store(true)
		go func() {
			<-settled
			k.settling.Store(false)
			k.changes.Doubt()
		}()
	}
	k.broken.Store(new(error))
	return nil
}

// Descriptors returns the gate's descriptors by the names under which [Linux.Adopt] looks for them.
func (k *Linux) Descriptors() map[string]int {
	files := make(map[string]int)
	if gate := k.gate.Load(); gate != nil {
		for name, fd := range gate.Descriptors() {
			files[name+" "+k.Config().Instance] = fd
		}
	}
	return files
}
