package lanwatch

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

func TestFailedResetIsReportedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Resets
		failure := errors.New("it took too long")
		if err := r.Note(failure); !errors.Is(err, failure) || r.Note(nil) != nil {
			t.Errorf("Note returns %v", err)
		}
		if d := r.Diagnostics(); len(d) != 1 || d[0].Code != diag.CodeResetFailed {
			t.Errorf("after a failure and another step's success: %v", d)
		}
		time.Sleep(resetMemory)
		if d := r.Diagnostics(); len(d) > 0 {
			t.Errorf("much later: %v", d)
		}
	})
}
