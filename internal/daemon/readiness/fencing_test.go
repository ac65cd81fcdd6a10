package readiness

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

func TestAssessJudgesTheFenceAgentOfTheSuccessor(t *testing.T) {
	refused := hostreport.Link{Failure: "no login"}
	type agents map[string]*hostreport.Fencing
	for name, c := range map[string]struct {
		change  func(agents)
		state   State
		warning string
	}{
		"all devices work":      {func(agents) {}, Ready, ""},
		"the holder has a hook": {func(a agents) { a["vm1"] = nil }, Ready, ""},
		"a standby has a hook":  {func(a agents) { a["vm2"] = nil }, Ready, ""},
		"not tested yet":        {func(a agents) { delete(a["vm2"].Devices, "vm1") }, Unknown, ""},
		"the holder's fails": {
			func(a agents) { a["vm2"].Devices["vm1"], a["vm3"].Devices["vm1"] = refused, refused },
			NotReady,
			"vm2 and vm3 cannot fence vm1: no login",
		},
		"with proceed":           {func(a agents) { a["vm2"].Devices["vm1"], a["vm2"].Proceeds = refused, true }, Unknown, "vm2 cannot fence vm1: no login"},
		"a standby's fails":      {func(a agents) { a["vm2"].Devices["vm3"] = refused }, Unknown, "vm2 cannot fence vm3: no login"},
		"only for another host":  {func(a agents) { a["vm3"].Devices["vm1"] = refused }, Ready, "vm3 cannot fence vm1: no login"},
		"a member has no target": {func(a agents) { a["vm2"].Missing = []string{"vm3"} }, NotReady, "vm2 cannot fence vm3: fencing.targets lacks it"},
	} {
		s, all := newScene(), make(agents)
		for host := range s.Reports {
			all[host] = &hostreport.Fencing{Devices: map[string]hostreport.Link{"vm1": {}, "vm2": {}, "vm3": {}}}
		}
		c.change(all)
		for host, f := range all {
			s.set(host, hostreport.Part{Settings: []string{hostreport.FenceKey}, Fencing: f})
		}
		v := Assess(s.Status, "", s.Knowledge)
		if got := strings.Join(diag.Lines(v.Warnings), "\n"); v.State != c.state || !strings.HasPrefix(got, c.warning) || len(v.Warnings) != min(len(c.warning), 1) {
			t.Errorf("%s: got %s with %q", name, v.State, got)
		}
	}
}
