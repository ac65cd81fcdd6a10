package cluster

import "testing"

const disputed = "192.0.2.10"

func TestAClaimThatArrivesLateReplacesNoLaterClaim(t *testing.T) {
	in := func(number uint64, group string) Command {
		return Command{Claim: &Claim{ID: "1", Number: number, Addresses: map[string][]string{group: {disputed}}}}
	}
	s := State{}.Apply(in(1, "web")).Apply(in(3, "db")).Apply(in(2, "web")).Apply(in(3, "web"))
	if claim, _ := s.ClaimOf("1"); !claim.Equal(*in(3, "db").Claim) || len(s.Claims) != 1 {
		t.Errorf("what counts is %v", claim)
	}
}

func TestAnAddressThatMembersHaveInTwoGroupsIsDisputed(t *testing.T) {
	in := func(group string, addresses ...string) map[string][]string {
		return map[string][]string{group: addresses}
	}
	members := []Member{{ID: "1", Name: "vm1", Addresses: []string{disputed + "/32"}}, {ID: "2", Name: "vm2"}, {ID: "3", Name: "vm3"}}
	for name, test := range map[string]struct {
		claims []map[string][]string // of the first members; the others have not claimed yet
		want   string
	}{
		"the same group": {[]map[string][]string{in("web", disputed), in("web", disputed)}, ""},
		"another group":  {[]map[string][]string{in("web", disputed), in("db", disputed)}, "192.0.2.10 is in group db on vm2, and in group web on vm1"},
		"outside of groups": {
			[]map[string][]string{in("", disputed), in("db", disputed), in("db", disputed)},
			"192.0.2.10 is outside of the groups on vm1, and in group db on vm2, vm3",
		},
		"two groups of one": {[]map[string][]string{{"web": {disputed}, "db": {disputed}}}, "192.0.2.10 is in group db on vm1, and in group web on vm1"},
		"several addresses": {
			[]map[string][]string{in("web", disputed, "192.0.2.11", "192.0.2.12"), in("db", disputed, "192.0.2.12")},
			"192.0.2.10 and 1 more are in group db on vm2, and in group web on vm1",
		},
		"one is of no group":  {[]map[string][]string{nil, in("web", disputed)}, ""},
		"one has not claimed": {nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := State{Members: members}
			for i, addresses := range test.claims {
				s = s.Apply(Command{Claim: &Claim{ID: members[i].ID, Number: 1, Addresses: addresses}})
			}
			got := ""
			for _, d := range s.Disputes() {
				got += d.Error()
			}
			if got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
	before := State{Members: members}.Apply(Command{Claim: &Claim{ID: "2", Number: 1, Addresses: in("web", disputed)}})
	if len(before.Disputes()) != 1 {
		t.Error("a member that has not claimed yet has reported its addresses")
	}
}

func TestClaimsAreEqualOnlyIfAllTheirFieldsAre(t *testing.T) {
	claim := Claim{ID: "1", Number: 1}
	for _, other := range []Claim{{ID: "2", Number: 1}, {ID: "1", Number: 2}, {ID: "1", Number: 1, Addresses: map[string][]string{"": {disputed}}}} {
		if claim.Equal(other) {
			t.Errorf("%v equals %v", claim, other)
		}
	}
}
