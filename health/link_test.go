package health

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
)

func TestLinkCheckIgnoresABriefLossOfCarrier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var down, failed atomic.Bool
		m := NewMonitor([]Check{{Name: "uplink", Probe: Link{"eth1"}, Interval: 100 * time.Millisecond, Timeout: time.Second, Fall: 1, Rise: 1}}, zap.NewNop())
		m.SetLinkTolerance(func() time.Duration { return time.Second })
		m.try = func(context.Context, Check, io.Writer) error {
			if down.Load() {
				return errors.New("no carrier")
			}
			return nil
		}
		go func() {
			_ = m.Run(t.Context(), func(v Verdict) { failed.Store(failed.Load() || v.Known && !v.Healthy && v.OnlyLinks) })
		}()
		for _, length := range []time.Duration{990 * time.Millisecond, 1300 * time.Millisecond} {
			time.Sleep(5 * time.Second)
			down.Store(true)
			time.Sleep(length)
			down.Store(false)
			if failed.Load() != (length > time.Second) {
				t.Errorf("after %v without carrier, failed is %t", length, failed.Load())
			}
		}
	})
}
