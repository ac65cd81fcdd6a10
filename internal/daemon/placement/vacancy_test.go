package placement

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/vipd/vipd/internal/daemon/permit"
	"github.com/vipd/vipd/internal/wait"
)

type ignoredGate struct{}

func (ignoredGate) SetDeadline(int64) {}

func TestVacancyFailsOnlyAfterSeveralWaitsForItsProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &vacancy{verdicts: new(wait.Broadcast), wanted: wait.NewSignal()}
		k.permit = permit.New(ignoredGate{}, k.wanted.Send, k.verdicts.Send)
		for i := 1; i <= maxTimeouts; i++ {
			err := k.await()
			_, pending := errors.AsType[slowProbeError](err)
			if err == nil || pending != (i < maxTimeouts) {
				t.Errorf("wait %d: %v, pending: %t", i, err, pending)
			}
		}
		k.permit.SetVacant(true)
		if err := k.await(); err != nil {
			t.Errorf("after the probe: %v", err)
		}
	})
}
