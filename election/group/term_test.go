package group

import (
	"testing"
	"time"
)

func TestTheTermAfterARecoveryRisesWithAnyClock(t *testing.T) {
	for _, year := range []int{1960, 2026, 200_000} {
		for _, known := range []uint64{3, 1 << 33} {
			term := TermAfterRecovery(known, time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC))
			if term < known+MissedTerms || term > known+1<<32 {
				t.Errorf("in %d, term %d is followed by %d", year, known, term)
			}
		}
	}
}
