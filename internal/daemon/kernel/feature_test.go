package kernel

import (
	"testing"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/vip"
)

func TestRelayTableIsReportedWhenNearlyFull(t *testing.T) {
	for usage, want := range map[vip.RelayUsage]bool{{}: false, {Connections: 89, Limit: 100}: false, {Connections: 90, Limit: 100}: true} {
		if d := relayTableDiagnostics(usage); (len(d) == 1 && d[0].Code == diag.CodeRelayTableFull) != want {
			t.Errorf("%+v: %v", usage, d)
		}
	}
}
