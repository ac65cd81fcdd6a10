package control

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/vipd/vipd/internal/diag"
)

func TestTheServiceOfTheHolderShowsInFindingsAndMetrics(t *testing.T) {
	for service, want := range map[string]struct {
		findings []string
		up       []sample
	}{
		"":              {},
		ServiceUp:       {nil, one(1)},
		ServiceStarting: {[]string{"the service is starting on vm1 and is not up yet"}, one(0)},
		ServiceDown:     {[]string{"THE SERVICE IS DOWN on vm1 (hint: fix the cause, and `vipd resume vm1` tries again at once)"}, one(0)},
	} {
		for _, host := range []string{"vm1", "vm2"} {
			s := Status{Instance: "vipd", Node: Node{Name: host}, Holder: &Holder{Name: "vm1", Service: service}}
			if diff := cmp.Diff(want.findings, diag.Lines(s.holderFindings()), cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("service %q on %s (-want +got):\n%s", service, host, diff)
			}
			if down := slices.Equal(s.Down(), []string{"vipd"}); down != (service == ServiceDown) {
				t.Errorf("service %q on %s: %q are down", service, host, s.Down())
			}
			if host != "vm1" {
				want.up = nil
			}
			if diff := cmp.Diff(want.up, serviceUp(Scrape{Status: s}), cmp.AllowUnexported(sample{})); diff != "" {
				t.Errorf("vipd_service_up for %q on %s (-want +got):\n%s", service, host, diff)
			}
		}
	}
}

func TestTheBackoffShowsItsEnd(t *testing.T) {
	now := time.Date(2026, 1, 1, 3, 0, 0, 0, time.UTC)
	b := Backoff{Reason: "the service check failed: web: refused", Until: now.Add(time.Minute), Failures: 2}
	if got, want := b.Text(now), "until 03:01:00, after 2 failures in a row: the service check failed: web: refused"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got, want := (Backoff{Reason: "refused", Until: now}).Text(now.Add(time.Second)), "until the next attempt: refused"; got != want {
		t.Errorf("after its end: %q, want %q", got, want)
	}
	if diff := cmp.Diff(one(60), backoffLeft(Scrape{Time: now, Node: Node{Backoff: &b}}), cmp.AllowUnexported(sample{})); diff != "" {
		t.Errorf("vipd_backoff_seconds (-want +got):\n%s", diff)
	}
}

func TestFailoverSaysACommonCauseOnce(t *testing.T) {
	const why = ": unhealthy: nginx.service did not start: typo (hint: see its log)"
	f := Failover{State: FailoverNotReady, Reasons: []Diagnostic{
		{Subject: "vm1", Text: "vm1" + why}, {Subject: "vm2", Text: "vm2" + why}, {Subject: "vm4", Text: "vm4: paused by an operator"},
	}}
	if got, want := f.Text(), "NOT READY: vm1, vm2: unhealthy: nginx.service did not start: typo; vm4: paused by an operator"; got != want {
		t.Errorf("got %s", got)
	}
}

func TestServiceUpIsZeroWhileTheHolderServesNobody(t *testing.T) {
	for name, s := range map[string]Status{
		"the start waits": {Holder: &Holder{Waiting: true}},
		"no process":      {Holder: &Holder{Service: ServiceUp}, Diagnostics: []Diagnostic{diag.Emptied("app.service")}},
	} {
		if diff := cmp.Diff(one(0), serviceUp(Scrape{Status: s}), cmp.AllowUnexported(sample{})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
