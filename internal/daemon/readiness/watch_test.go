package readiness

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

func TestFindingIsReportedOnlyWhileItLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var faultyLooks atomic.Int32
		w := &watch{interval: unitsInterval, look: func(context.Context) (seen hostreport.SelfCheck) {
			if faultyLooks.Add(-1) >= 0 {
				seen.Notice(diag.DaemonDisabled("vm1", "vipd.service"))
			}
			return seen
		}}
		go w.repeat(t.Context())
		isReportedWithin := func(limit time.Duration) bool {
			for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(time.Second / 10) {
				if len(w.result().Findings) > 0 {
					return true
				}
			}
			return false
		}
		faultyLooks.Store(1)
		if isReportedWithin(3 * unitsInterval) {
			t.Error("one look was enough")
		}
		faultyLooks.Store(100)
		if !isReportedWithin(unitsInterval * 3 / 2) {
			t.Error("a lasting fault is not reported")
		}
		faultyLooks.Store(0)
		time.Sleep(unitsInterval / 3)
		if isReportedWithin(unitsInterval) {
			t.Error("the repair does not show")
		}
	})
}

func TestFindingThatLastsConfirmsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		looks := 0
		w := &watch{interval: unitsInterval, look: func(context.Context) (seen hostreport.SelfCheck) {
			seen.Notice(diag.DaemonDisabled("vm1", "vipd.service"))
			looks++
			if looks == 5 {
				seen.Notice(diag.FileMissing("vm1", "app.service", "app.service", "/usr/bin/app", "is missing"))
			}
			return seen
		}}
		go w.repeat(t.Context())
		most := 0
		for end := time.Now().Add(3 * unitsInterval); time.Now().Before(end); time.Sleep(time.Second / 10) {
			most = max(most, len(w.result().Findings))
		}
		if most != 1 {
			t.Errorf("%d findings were reported at once", most)
		}
	})
}
