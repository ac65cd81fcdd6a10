package page

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/view/explain"
)

func TestThePageShowsHolderChecksAndTheBackoff(t *testing.T) {
	s := well()
	s.Holder.Service = control.ServiceDown
	s.Node.Backoff = &control.Backoff{Reason: "the service check failed: web: refused", Until: at("2026-11-23 03:14:45"), Failures: 1}
	s.Checks = []control.Check{
		{Name: "web", Healthy: true, State: control.CheckStandby},
		{Name: "db", Healthy: true, State: control.CheckStarting, Reason: "refused"},
	}
	text, _ := get(t, s.Complete())
	for _, want := range []string{
		"THE SERVICE IS DOWN on vm1", "until 03:14:45: the service check failed: web: refused",
		"runs on the holder only", "waiting for the service to start: refused",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	grouped := well()
	s.Group = "web"
	grouped.Groups = []control.Status{s}
	for _, s := range []control.Status{s, grouped} {
		if v := newLayout(s, nil, explain.Story{}); v.Mood != "bad" {
			t.Errorf("%q is shown as %s", v.Title, v.Mood)
		}
	}
}

func TestPageLeadsWithTheServiceAndShowsItsDowntime(t *testing.T) {
	s := well()
	s.Holder.Service = control.ServiceUp
	if text, _ := get(t, s.Complete()); !strings.Contains(text, "<h1>The service is up on vm1</h1>") || strings.Contains(text, "still down") {
		t.Errorf("while it is up:\n%s", text)
	}
	s.Holder.Service = control.ServiceDown
	s.Downtime = []control.Downtime{
		{
			Time: s.Time.Add(-time.Minute), Lasted: control.Millis(time.Minute), Open: true, Host: "vm2",
			Reason: "nginx.service is failed (signal)",
		},
	}
	text, _ := get(t, s.Complete())
	for _, want := range []string{
		"<h1>The service is down</h1>", `<li class="bad">THE SERVICE IS DOWN`, `<rect class="bad"`,
		"still down", "nginx.service is failed (signal)",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}
