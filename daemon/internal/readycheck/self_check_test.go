package readycheck

import (
	"net/netip"
	"testing"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/readiness"
)

func (s *scene) finds(name string, d diag.Diagnostic, effect readiness.Effect, group string) {
	finding := readiness.Problem{Diagnostic: d, Effect: effect, Groups: []string{group}}
	s.set(name, readiness.Part{SelfCheck: readiness.SelfCheck{Findings: []readiness.Problem{finding}}})
}

func (s *scene) dropsRouted(holder, standby readiness.Evidence) {
	for name, drops := range map[string]readiness.Evidence{"vm1": holder, "vm2": standby} {
		s.set(name, readiness.Part{SelfCheck: readiness.SelfCheck{DropsRouted: map[string]readiness.Evidence{"": drops}}})
	}
}

func TestSelfCheckChangesTheVerdictAndNeverTheRank(t *testing.T) {
	taken := diag.PortTaken("a host", "app.service", netip.MustParseAddrPort("0.0.0.0:80"))
	disabled := diag.DaemonDisabled("a host", "vipd.service")
	for name, c := range map[string]struct {
		change func(*scene)
		state  State
		warns  bool
	}{
		"the successor cannot start": {func(s *scene) { s.finds("vm2", taken, readiness.NoService, "") }, NotReady, true},
		"another standby cannot":     {func(s *scene) { s.finds("vm3", taken, readiness.NoService, "") }, Ready, true},
		"the holder's old report":    {func(s *scene) { s.finds("vm1", taken, readiness.NoService, "") }, Ready, false},
		"in another group":           {func(s *scene) { s.finds("vm2", taken, readiness.NoService, "web") }, Ready, false},
		"a disabled successor":       {func(s *scene) { s.finds("vm2", disabled, readiness.Notice, "") }, Ready, true},
		"a disabled holder":          {func(s *scene) { s.finds("vm1", disabled, readiness.Notice, "") }, Ready, true},
		"a doubt":                    {func(s *scene) { s.finds("vm2", disabled, readiness.Doubt, "") }, Unknown, false},
		"a stricter source check":    {func(s *scene) { s.dropsRouted(readiness.No, readiness.Yes) }, Unknown, false},
		"the same source check":      {func(s *scene) { s.dropsRouted(readiness.Yes, readiness.Yes) }, Ready, false},
		"an older holder":            {func(s *scene) { s.dropsRouted("", readiness.Yes) }, Ready, false},
	} {
		s := newScene()
		c.change(s)
		v := Assess(s.Status, "", s.Knowledge)
		if v.State != c.state || v.Successor != "vm2" || len(v.Warnings) > 0 != c.warns {
			t.Errorf("%s: %+v", name, v)
		}
		s.ID = "vm2"
		if why := NoService(s.Status, "", s.Knowledge); why != "" {
			t.Errorf("%s: the election is told that %s", name, why)
		}
	}
}
