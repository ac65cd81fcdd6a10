package health

import (
	"testing"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/vipd/vipd/test/tier"
)

func TestAHostThatIsBeingShutDownIsKnown(t *testing.T) {
	for state, want := range map[string]bool{"running": false, "degraded": false, "starting": false, "stopping": true} {
		systemBus{units: map[dbus.ObjectPath]map[string]string{"/org/freedesktop/systemd1": {"SystemState": state}}}.listen(t)
		if got := IsShuttingDown(t.Context()); got != want {
			t.Errorf("%s: shutting down %t", state, got)
		}
	}
	t.Setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path=/nonexistent/bus")
	if IsShuttingDown(t.Context()) {
		t.Error("a host without systemd counts as shutting down")
	}
}

func TestIsShuttingDownWaitsForABusySystemd(t *testing.T) {
	tier.CI(t)
	systemBus{units: map[dbus.ObjectPath]map[string]string{"/org/freedesktop/systemd1": {"SystemState": "stopping"}}, delay: 1200 * time.Millisecond}.listen(t)
	if !IsShuttingDown(t.Context()) {
		t.Error("a late answer counts as no shutdown")
	}
}
