package statustext

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

func TestTheTextShowsHolderChecksAndTheBackoff(t *testing.T) {
	s := holding()
	s.Node.Backoff = &control.Backoff{Reason: "the service check failed: web: refused", Until: at("2026-11-23 03:14:45"), Failures: 1}
	s.Checks = []control.Check{
		{Name: "web", Healthy: true, State: control.CheckStandby},
		{Name: "db", Healthy: true, State: control.CheckStarting, Reason: "refused"},
	}
	const want = `
  back-off until 03:14:45: the service check failed: web: refused
  check    web: runs on the holder only
  check    db: waiting for the service to start: refused
`
	if text := Text(s, time.UTC, display.Style{}); !strings.Contains(text, want) {
		t.Errorf("%s\nlacks%s", text, want)
	}
}
