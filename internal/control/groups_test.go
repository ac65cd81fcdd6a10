package control

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/diag"
)

func TestWarningsOfGroupsAreSaidOnce(t *testing.T) {
	const dispute = "10.11.12.20 is in group web on vm1, and in group www on vm2"
	s := Status{
		Warnings: []string{dispute, "vm3 is silent"},
		Groups: []Status{
			{Group: "web", Warnings: []string{"vm3 is silent", "the notify script failed"}},
			{Group: "www", Warnings: []string{"this host is in FAULT: " + dispute, "vm3 is silent"}},
		},
	}
	want := []string{dispute, "vm3 is silent", "web: the notify script failed"}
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
