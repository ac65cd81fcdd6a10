package readiness

import (
	"net/netip"
	"testing"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

func (s *scene) finds(name string, d diag.Diagnostic, effect hostreport.Effect, group string) {
	finding := hostreport.Problem{Diagnostic: d, Effect: effect, Groups: []string{group}}
	s.set(name, hostreport.Part{SelfCheck: hostreport.SelfCheck{Findings: []hostreport.Problem{finding}}})
}

func (s *scene) dropsRouted(holder, standby hostreport.Evidence) {
	for name, drops := range map[string]hostreport.Evidence{"vm1": holder, "vm2": standby} {
		s.set(name, hostreport.Part{SelfCheck: hostreport.SelfCheck{DropsRouted: map[string]hostreport.Evidence{"": drops}}})
	}
}

func TestSelfCheckChangesTheVerdictAndTheRank(t *testing.T) {
	taken := diag.PortTaken("a host", "app.service", netip.MustParseAddrPort("0.0.0.0:80"))
	disabled := diag.DaemonDisabled("a host", "vipd.service")
	for name, c := range map[string]struct {
		change func(*scene)
		state  State
		warns  bool
	}{
		"the successor cannot start": {func(s *scene) { s.finds("vm2", taken, hostreport.NoService, "") }, NotReady, true},
		"another standby cannot":     {func(s *scene) { s.finds("vm3", taken, hostreport.NoService, "") }, Ready, true},
		"the holder's old report":    {func(s *scene) { s.finds("vm1", taken, hostreport.NoService, "") }, Ready, false},
		"in another group":           {func(s *scene) { s.finds("vm2", taken, hostreport.NoService, "web") }, Ready, false},
		"a disabled successor":       {func(s *scene) { s.finds("vm2", disabled, hostreport.Notice, "") }, Ready, true},
		"a disabled holder":          {func(s *scene) { s.finds("vm1", disabled, hostreport.Notice, "") }, Ready, true},
		"a doubt":                    {func(s *scene) { s.finds("vm2", disabled, hostreport.Doubt, "") }, Unknown, false},
		"a stricter source check":    {func(s *scene) { s.dropsRouted(hostreport.No, hostreport.Yes) }, Unknown, false},
		"the same source check":      {func(s *scene) { s.dropsRouted(hostreport.Yes, hostreport.Yes) }, Ready, false},
		"an older holder":            {func(s *scene) { s.dropsRouted("", hostreport.Yes) }, Ready, false},
	} {
		s := newScene()
		c.change(s)
		v := Assess(s.Status, "", s.Knowledge)
		if v.State != c.state || v.Successor != "vm2" || len(v.Warnings) > 0 != c.warns {
			t.Errorf("%s: %+v", name, v)
		}
		s.ID = "vm2"
		if why := NoService(s.Status, "", s.Knowledge); (why != "") != (c.state == NotReady) {
			t.Errorf("%s: the election is told that %s", name, why)
		}
	}
}

func TestHolderThatTheLoadBalancerLeavesOutIsAWarning(t *testing.T) {
	for name, c := range map[string]struct {
		holder  hostreport.Part
		standby hostreport.Evidence
		warns   bool
	}{
		"only a standby is probed": {hostreport.Part{Probed: hostreport.No}, hostreport.Yes, true},
		"both are":                 {hostreport.Part{Probed: hostreport.Yes}, hostreport.Yes, false},
		"neither is":               {hostreport.Part{Probed: hostreport.No}, hostreport.No, false},
		"the holder has started":   {hostreport.Part{}, hostreport.Yes, false},
		"the standby relays":       {hostreport.Part{Probed: hostreport.No, Settings: []string{"relay"}}, hostreport.Yes, false},
	} {
		s := newScene()
		s.set("vm1", c.holder)
		s.set("vm2", hostreport.Part{Probed: c.standby})
		if v := Assess(s.Status, "", s.Knowledge); diag.Has(v.Warnings, diag.CodeHolderUnprobed) != c.warns {
			t.Errorf("%s: %+v", name, v)
		}
	}
}
