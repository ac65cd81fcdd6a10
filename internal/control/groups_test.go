package control

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/diag"
)

func TestWarningsOfGroupsAreSaidOnce(t *testing.T) {
	silent, failed := diag.Uncoded("vm3 is silent"), diag.Uncoded("the notify script failed")
	s := Status{
		Diagnostics: []Diagnostic{silent},
		Groups: []Status{
			{Group: "web", Diagnostics: []Diagnostic{silent, failed}},
			{Group: "www", Diagnostics: []Diagnostic{silent}},
		},
	}
	want := []string{"vm3 is silent", "web: the notify script failed"}
	if d := cmp.Diff(want, s.AllWarnings()); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestAHostThatOnlyVotesNamesTheAddressesOfTheOthers(t *testing.T) {
	s := well()
	s.Holder, s.VIP.Addresses, s.Cluster.Members[1].Addresses = nil, nil, []string{"192.0.2.10/32"}
	if d := cmp.Diff([]string{"192.0.2.10/32"}, s.Addresses()); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestDiagnosticsOfGroupsAreMergedByCode(t *testing.T) {
	dispute, lost, down := diag.VIPDisputed("10.11.12.20", "it is in two groups", ""), diag.MemberUnreachable("vm3"), diag.ServiceDown("vm1")
	fault := diag.HostFault("vm1", "any words")
	s := Status{
		Diagnostics: []Diagnostic{dispute, lost},
		Groups: []Status{
			{Group: "web", VIP: VIP{Addresses: []string{"10.11.12.20/24"}}, Diagnostics: []Diagnostic{fault, lost}},
			{Group: "db", VIP: VIP{Addresses: []string{"10.11.12.200/24"}}, Diagnostics: []Diagnostic{down, fault, lost}},
		},
	}
	want := []string{"db: " + down.String(), dispute.String(), lost.String(), "db: " + fault.String()}
	if d := cmp.Diff(want, s.AllWarnings()); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}
