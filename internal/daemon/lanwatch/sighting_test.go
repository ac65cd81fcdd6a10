package lanwatch

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestSightingOutlastsAFailoverOfTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Sighting
		inUse := errors.New("in use")
		for i, step := range []struct {
			after   time.Duration
			found   error
			refused bool
		}{
			{0, nil, false},
			{0, inUse, true},
			{time.Second, nil, true},
			{time.Minute, inUse, true},
			{119 * time.Second, nil, true},
			{time.Second, nil, false},
		} {
			time.Sleep(step.after)
			if err := s.Note(step.found); (err != nil) != step.refused {
				t.Errorf("step %d: %v, want a refusal: %t", i, err, step.refused)
			}
		}
	})
}
