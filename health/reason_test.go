package health

import (
	"fmt"
	"testing"
	"time"
)

func TestChangedErrorIsReportedSoonButNotInEveryRun(t *testing.T) {
	for name, c := range map[string]struct {
		errorAt     func(second int) int
		least, most int
	}{
		"steady":           {func(int) int { return 0 }, 1, 1},
		"changes twice":    {func(second int) int { return second / 200 }, 3, 3},
		"differs each run": {func(second int) int { return second }, 10, 20},
	} {
		var last reportedReason
		reports := 0
		for second := range 600 {
			if last.isDue(Result{Reason: fmt.Sprint(c.errorAt(second)), Last: time.Unix(int64(second), 0)}, second == 0) {
				reports++
			}
		}
		if reports < c.least || reports > c.most {
			t.Errorf("%s: %d reports in ten minutes", name, reports)
		}
	}
}
