package services

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
)

func TestUnlistedUnitCountsAsStoppedOnlyOnProof(t *testing.T) {
	const unit = "a.service"
	for name, c := range map[string]struct {
		item    string
		prepare func(*systemdtest.Host)
		want    bool
	}{
		"it is inactive":        {unit, func(*systemdtest.Host) {}, true},
		"it is starting":        {unit, func(h *systemdtest.Host) { h.Queue(unit, true) }, false},
		"it has left a process": {unit, func(h *systemdtest.Host) { stopWithRemains(h, unit) }, false},
		"it is masked":          {unit, func(h *systemdtest.Host) { h.Mask(unit, true) }, false},
		"systemd is silent":     {unit, func(h *systemdtest.Host) { h.Reexec(time.Minute) }, false},
		"an OCF resource":       {"disk", func(*systemdtest.Host) {}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var host systemdtest.Host
			c.prepare(&host)
			m := &Manager{host: &host, log: zap.NewNop()}
			if got := m.IsUnitStopped(t.Context(), c.item); got != c.want {
				t.Errorf("%s: got %t", name, got)
			}
			time.Sleep(2 * time.Minute) // the jobs end
		})
	}
}

func stopWithRemains(h *systemdtest.Host, unit string) {
	h.Queue(unit, true)
	time.Sleep(time.Second)
	h.Leave(unit, systemd.Remains{Process: 4711})
	h.Queue(unit, false)
	time.Sleep(time.Second)
}
