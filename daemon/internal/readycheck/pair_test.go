package readycheck

import (
	"testing"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/readiness"
)

func TestPairIsReadyOnlyWithWhatItsModeNeeds(t *testing.T) {
	down := func(s *scene) { s.Members[1].Contact = time.Hour }
	unfenceable := func(s *scene) {
		s.set("vm1", readiness.Part{Settings: []string{readiness.WatchdogKey}})
		s.set("vm2", readiness.Part{Settings: []string{readiness.WatchdogKey}, Fencing: &readiness.Fencing{Missing: []string{"vm1"}}})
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
