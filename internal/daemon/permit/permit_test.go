package permit

import "testing"

type gate struct{ deadline int64 }

func (g *gate) SetDeadline(boottime int64) { g.deadline = boottime }

func TestPermitOpensTheGateOnlyForGrantedAndVacantVIPs(t *testing.T) {
	g, probes, changes := new(gate), 0, 0
	p := New(g, func() { probes++ }, func() { changes++ })
	for _, step := range []struct {
		name            string
		do              func()
		deadline        int64
		probes, changes int // caused by the step
		allows, vacant  bool
	}{
		{"a lease without a grant", func() { p.SetDeadline(5) }, 0, 0, 0, false, false},
		{"the grant", func() { p.SetGranted(true) }, 0, 1, 1, false, false},
		{"the same grant", func() { p.SetGranted(true) }, 0, 0, 0, false, false},
		{"a probe finds an owner", func() { p.SetVacant(false) }, 0, 0, 1, false, false},
		{"a probe finds none", func() { p.SetVacant(true) }, 5, 0, 1, true, true},
		{"a renewal", func() { p.SetDeadline(6) }, 6, 0, 0, true, true},
		{"the grant is lost", func() { p.SetGranted(false) }, 0, 0, 1, false, true},
		{"a renewal without it", func() { p.SetDeadline(7) }, 0, 0, 0, false, true},
		{"another probe without it", func() { p.SetVacant(true) }, 0, 0, 1, false, true},
		{"the grant returns", func() { p.SetGranted(true) }, 7, 0, 1, true, true},
		{"a doubt", func() { p.SetVacant(false) }, 7, 0, 1, false, false},
		{"a renewal in doubt", func() { p.SetDeadline(8) }, 7, 1, 0, false, false},
		{"the lease ends in doubt", func() { p.SetDeadline(0) }, 0, 0, 0, false, false},
		{"a probe without a lease", func() { p.SetVacant(true) }, 0, 0, 1, true, true},
	} {
		probes, changes = 0, 0
		step.do()
		if g.deadline != step.deadline || probes != step.probes || changes != step.changes || p.Allows() != step.allows || p.Vacant() != step.vacant {
			t.Errorf("%s: deadline %d, %d probes, %d changes, allows %t, vacant %t", step.name, g.deadline, probes, changes, p.Allows(), p.Vacant())
		}
	}
}
