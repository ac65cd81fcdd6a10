package readiness

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

func TestPairIsReadyOnlyWithWhatItsModeNeeds(t *testing.T) {
	down := func(s *scene) { s.Members[1].Contact = time.Hour }
	unfenceable := func(s *scene) {
		s.set("vm1", hostreport.Part{Settings: []string{hostreport.WatchdogKey}})
		s.set("vm2", hostreport.Part{Settings: []string{hostreport.WatchdogKey}, Fencing: &hostreport.Fencing{Missing: []string{"vm1"}}})
	}
	for name, c := range map[string]struct {
		mode   pair.Mode
		change func(*scene)
		reason diag.Code
	}{
		"both are up":                    {pair.Available, func(*scene) {}, ""},
		"the standby is down":            {pair.Available, down, diag.CodeFailoverNoStandby},
		"a watchdog replaces no agent":   {pair.Fence, unfenceable, diag.FenceTargetMissing("vm1", nil).Code},
		"a confirmation needs no device": {pair.Confirm, unfenceable, ""},
	} {
		s := newScene()
		s.asPair(c.mode)
		c.change(s)
		v := Assess(s.Status, "", s.Knowledge)
		if c.reason == "" && v.State != Ready || c.reason != "" && (v.State != NotReady || !diag.Has(v.Reasons, c.reason)) {
			t.Errorf("%s: %+v, want the reason %q", name, v, c.reason)
		}
	}
}
