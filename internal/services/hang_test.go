package services

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/vipd/vipd/internal/services/liveness"
)

const (
	onLoopback = "127.0.0.1:80"
	onVIP      = "192.0.2.20:80"
)

func (f *fixture) Kill(ctx context.Context, unit string) error {
	f.note("kill " + unit)
	return f.Host.Kill(ctx, unit)
}

// startWithLiveness starts the units, and returns b, which must answer at an address.
func (f *fixture) startWithLiveness(address string) Service {
	f.Helper()
	units := list("a", "b")
	units[1].Liveness = netip.MustParseAddrPort(address)
	f.m.Set(units, nil)
	f.must(f.m.Start(f.Context()))
	f.wantJobs("start a", "start b")
	return units[1]
}

func (f *fixture) hangAndProbe(s Service) {
	f.Helper()
	f.Hang(s.Unit)
	if err := f.m.CheckLiveness(f.Context(), s); !errors.Is(err, liveness.ErrHangs) {
		f.Fatalf("the probe ends with %v", err)
	}
}

func TestStopKillsNoUnitThatAnswers(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.startWithLiveness(onLoopback)
		f.must(f.m.Stop(f.Context()))
		f.wantJobs("stop b", "stop a")
	})
}

func TestStopKillsAUnitThatHasHungSinceItsLastProbe(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.startWithLiveness(onLoopback)
		f.Hang("b")
		f.must(f.m.Stop(f.Context()))
		f.wantJobs("kill b", "stop b", "stop a")
	})
}

func TestStopKillsAHungUnitThatSystemdIsStoppingAlready(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.hangAndProbe(f.startWithLiveness(onVIP))
		f.Queue("b", false)
		synctest.Wait()
		f.must(f.m.Stop(f.Context()))
		f.wantJobs("kill b", "stop b", "stop a")
	})
}

func TestStopForgetsTheHangOfAnEarlierRun(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.hangAndProbe(f.startWithLiveness(onVIP))
		f.must(f.m.Stop(f.Context()))
		f.wantJobs("kill b", "stop b", "stop a")
		f.must(f.m.Start(f.Context()))
		f.must(f.m.Stop(f.Context()))
		f.wantJobs("start a", "start b", "stop b", "stop a")
	})
}

// The unit may still be warming up.
func TestStartAdoptsAUnitThatDoesNotAnswer(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.Host.Start(f.Context(), "b"))
		f.Hang("b")
		f.startWithLiveness(onLoopback)
		if !f.Hangs("b") {
			f.Error("the unit was replaced")
		}
	})
}
