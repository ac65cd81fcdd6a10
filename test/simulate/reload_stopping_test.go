package simulate

import (
	"testing"
	"time"
)

func TestReloadMovesNoVIPWhileTheDaemonStops(t *testing.T) {
	plan := layout{"web": vipPool[:2]}
	operated(t, plan, nil, func(t *testing.T, w *world) {
		h := w.holderOf("web", vipPool[0])
		h.in("web").scripts.notify.hangs.Store(int64(hookTimeout / 2))
		h.session().session.Stop()
		time.Sleep(time.Second)
		if h.deploy(plan.with("", vipPool[0]), nil, nil) == nil { // it checks that a refusal removes nothing
			t.Error("the reload was applied")
		}
	})
}
