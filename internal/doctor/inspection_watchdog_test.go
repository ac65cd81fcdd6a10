package doctor

import (
	"context"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/ocf"
)

// slowAgent answers only meta-data.
type slowAgent struct{ ocf.Runner }

func (slowAgent) Run(context.Context, *ocf.Resource, ocf.Call) (int, string, error) {
	return 0, `<resource-agent><actions><action name="start" timeout="60s"/><action name="stop" timeout="90s"/>
		<action name="monitor" timeout="40s"/></actions></resource-agent>`, nil
}

func TestWarningTakesMissingTimeoutsFromTheAgent(t *testing.T) {
	c, err := config.Vet("-", strings.NewReader(`node: {address: 10.0.0.1}
vip: {addresses: none}
fencing: {watchdog: /dev/watchdog, watchdog_timeout: 2m}
services: [{ocf: 'lab:Server', stop_timeout: 5s}]`))
	if err != nil {
		t.Fatal(err)
	}
	if found := shortWatchdog(c, ocf.Metadata{}.Timing); len(found) > 0 {
		t.Errorf("without the agent: %v", found)
	}
	got := strings.Join(diag.Lines(shortWatchdog(c, advisedBy(t.Context(), slowAgent{}))), "")
	for _, want := range []string{"1m40s to finish a start", "45s to stop", "start_timeout", "monitor_timeout"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in %q", want, got)
		}
	}
}
