package vip

import (
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

func TestTryKnowsTheCapabilitiesOfTheUnits(t *testing.T) {
	for _, unit := range []string{"../deploy/vipd.service", "../deploy/vipd@.service"} {
		if want := capabilities(testkit.BoundingSet(t, unit)); unitCapabilities != want {
			t.Errorf("%s has the capabilities %x, Try uses %x", unit, want, unitCapabilities)
		}
	}
}
