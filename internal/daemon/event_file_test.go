package daemon

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/vipd/vipd/internal/events"
)

func TestWhatLedToAMoveOutlivesARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), eventFile)
		live := func(message, from string, asked bool, lasts time.Duration) (before int) {
			recorder := events.NewRecorder(nil)
			log := zap.New(recorder.Beside(zapcore.NewNopCore()))
			restoreEvents(recorder, file, log)
			before = len(recorder.All())
			stop := startEventFile(t.Context(), recorder, saveIn(file), log)
			log.Debug("an acknowledgement came late")
			log.Info(message, zap.String("from", from), zap.Bool("asked", asked))
			time.Sleep(time.Second)
			log.Info("lease gained")
			time.Sleep(lasts)
			stop()
			return before
		}
		for i, life := range []struct {
			message, from string
			asked         bool
			lasts         time.Duration
			want          int // events that are there from the beginning
		}{
			{"holder changed", "", false, time.Minute, 0},
			{"holder changed", "vm1", true, time.Minute, 0},
			{"holder changed", "vm1", false, time.Minute, 0},
			{"holder changed", "vm1", false, 0, 3}, // stopped before the move is over
			{"lease given up", "", false, 0, 6},
			{"not notable", "", false, time.Minute, 9},
			{"not notable", "", false, time.Minute, 9},
		} {
			if got := live(life.message, life.from, life.asked, life.lasts); got != life.want {
				t.Errorf("life %d began with %d events, want %d", i, got, life.want)
			}
		}
	})
}

func TestADiskThatHangsDelaysTheEndForAMomentOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recorder := events.NewRecorder(nil)
		log := zap.New(recorder.Beside(zapcore.NewNopCore()))
		hang := func([]events.Event) error {
			<-t.Context().Done()
			return nil
		}
		stop := startEventFile(t.Context(), recorder, hang, log)
		log.Info("lease given up")
		began := time.Now()
		stop()
		if took := time.Since(began); took != finalWriteTimeout {
			t.Errorf("the end took %s", took)
		}
	})
}
