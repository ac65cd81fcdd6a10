package dirty

import "testing"

func hookStarted() Report {
	return changed(hooksOnly(serving()), func(r *Report) { r.Hooked = true })
}

func TestServiceOfAHookOutlastsAProcessWithoutThatHook(t *testing.T) {
	verified := changed(hooksOnly(clean()), func(r *Report) { r.Verified = true })
	for name, c := range map[string]struct {
		boot, group string
		report      Report
		left        bool
	}{
		"no hook has run":             {"first", "", hooksOnly(clean()), true},
		"it starts without a hook":    {"first", "", hooksOnly(serving()), true},
		"a hook has stopped it":       {"first", "", verified, false},
		"its agent has taken it":      {"first", "", hookStarted(), false},
		"a mark is not enough":        {"first", "", changed(hooksOnly(marked()), func(r *Report) { r.Hooked = true }), true},
		"the host has booted":         {"second", "", hooksOnly(clean()), false},
		"a new name, and a hook":      {"first", "new", hookStarted(), false},
		"a new name, and other hooks": {"first", "new", changed(hooksOnly(serving()), func(r *Report) { r.Verified = true }), true},
	} {
		for _, early := range []bool{false, true} {
			inSite(t, func(s *site) {
				s.vm1.tell("", hookStarted())
				if s.vm1.start(c.boot); early { // it reads the record before its agent reports
					s.vm1.tell(c.group, hooksOnly(unprobed()))
				}
				s.vm1.tell(c.group, c.report)
				if mayRun, hooked := s.vm1.in("").Inherited(); mayRun != c.left || hooked != c.left {
					t.Errorf("%s, early: %t: it has left %+v", name, early, s.vm1.keeper.own.left)
				}
			})
		}
	}
}

func TestServiceOfAHookIsNotInheritedAgainAfterItsProof(t *testing.T) {
	for name, proof := range map[string]func(*machine){
		"a boot":         func(m *machine) { m.start("second"); m.tell("", Report{}) },
		"a confirmation": func(m *machine) { m.start("first"); m.tell("", Report{}); m.confirms("vm1", "") },
		"a hook": func(m *machine) {
			m.start("first")
			m.tell("", Report{Service: Stopped, Verified: true})
			m.tell("", Report{})
		},
	} {
		inSite(t, func(s *site) {
			s.vm1.tell("", hookStarted())
			runs := s.records[0].Runs
			proof(s.vm1)
			s.vm1.keeper.own.inherit(runs, false)
			if s.vm1.in("").Answer(Question{Held: new("")}); s.vm1.inherits("") {
				t.Errorf("after %s, it has left %+v", name, s.vm1.keeper.own.left)
			}
		})
	}
}
