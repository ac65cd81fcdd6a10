package readiness

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/vipd/vipd/internal/diag"
)

func TestUnitThatServesNobodyIsCriticalOnTheStandbysToo(t *testing.T) {
	deaf := diag.NotOnVIP("dnsmasq.service", netip.MustParseAddr("10.0.0.9"), []string{"10.0.0.1:53"})
	withoutListing := deaf
	withoutListing.Severity = diag.Warning
	for name, c := range map[string]struct {
		host string
		says diag.Diagnostic
		want []diag.Severity
	}{
		"no port on the VIP":     {"vm1", deaf, []diag.Severity{diag.Critical}},
		"no listing":             {"vm1", withoutListing, []diag.Severity{diag.Critical}},
		"no process":             {"vm1", diag.Emptied("app.service"), []diag.Severity{diag.Critical}},
		"the previous holder":    {"vm3", deaf, nil},
		"a unit that is enabled": {"vm1", diag.Enabled("a", "a", false), []diag.Severity{diag.Warning}},
	} {
		s := newScene()
		s.ID = "vm2"
		s.warns(c.host, c.says)
		var got []diag.Severity
		for _, d := range Assess(s.Status, "", s.Knowledge).Warnings {
			got = append(got, d.Severity)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
