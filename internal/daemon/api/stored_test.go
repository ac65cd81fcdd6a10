package api

import (
	"testing"

	"github.com/vipd/vipd/election/cluster"
)

func TestStoredChangeWithoutALostCodeIsNotExactAfterAStoppedClock(t *testing.T) {
	got := change(cluster.Change{Measured: cluster.Exact, Lost: "its clock stood still for 3s"})
	if got.Measured != string(cluster.AtLeast) {
		t.Errorf("the downtime is %q", got.Measured)
	}
}
