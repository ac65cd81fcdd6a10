package doctor

import (
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
)

func TestAShortWatchRecommendsNoLowerDetect(t *testing.T) {
	for watched, want := range map[time.Duration]time.Duration{10 * time.Second: time.Second, time.Hour: 100 * time.Millisecond} {
		w := Watched{Time: control.Millis(watched), Detect: control.Millis(100 * time.Millisecond)}
		if w.limitAdvice(time.Second); w.Detect.Duration() != want {
			t.Errorf("after %v: got %v, want %v", watched, w.Detect.Duration(), want)
		}
	}
}
