package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
)

// TCP timestamps are on by default, and most probes succeed with them. So only a host on Azure that
// gets no probe is told of them.
func TestTCPTimestampsAreNamedOnlyWhereAProbeOfAzureIsMissing(t *testing.T) {
	for name, test := range map[string]struct {
		machine, timestamps string
		named               bool
	}{
		"on Azure":               {azure, "1", true},
		"on Azure, switched off": {azure, "0", false},
		"elsewhere":              {"Not Specified", "1", false},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Now()
			h := &Host{cfg: new(config.Config), files: tree{}, status: control.Status{Time: now, Probe: control.Probe{
				Listen: "10.11.12.4:761", Probers: []control.Prober{{Address: "168.63.129.16", Last: now.Add(-time.Hour)}},
			}}}
			put(h, "sys/class/dmi/id/chassis_asset_tag", test.machine+"\n", "")
			put(h, "proc/sys/net/ipv4/tcp_timestamps", test.timestamps+"\n", "")
			found, err := probe(t.Context(), h)
			if err != nil || len(found) != 1 || !strings.Contains(found[0].What, "but not for 1 h") {
				t.Fatalf("found %+v, %v", found, err)
			}
			if named := strings.Contains(found[0].Remedy, "sysctl -w net.ipv4.tcp_timestamps=0"); named != test.named {
				t.Errorf("the remedy names them: %t, want %t: %s", named, test.named, found[0].Remedy)
			}
		})
	}
}
