package doctor

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/services/ocf"
)

func TestShortWatchdogCountsAStartAndAllOfAStop(t *testing.T) {
	const (
		head    = "node: {address: 10.0.0.1}\nvip: {addresses: none}\n"
		fencing = "fencing: {watchdog: /dev/watchdog}\n"
		quick   = "{unit: a, start_timeout: 3s, stop_timeout: 3s}"
		agent   = fencing + "services: [{ocf: 'lab:Server', start_timeout: 3s, stop_timeout: 3s"
		hook    = "\nhooks: {notify: /bin/true, timeout: "
	)
	for text, warns := range map[string]bool{
		"services: [a]":           false,
		fencing + "services: [a]": true,
		fencing + "services: [{unit: a, stop_timeout: 1s}]":                                   true,
		fencing + "services: [" + quick + "]\ngrace: 3s":                                      false,
		fencing + "services: [" + quick + "]\ngrace: 4s":                                      true,
		fencing + "services: [" + quick + ", {unit: b, start_timeout: 3s, stop_timeout: 3s}]": false,
		fencing + "services: [" + quick + ", {unit: b, start_timeout: 3s, stop_timeout: 4s}]": true,
		fencing + "services: [" + quick + "]" + hook + "3s}":                                  false,
		fencing + "services: [" + quick + "]" + hook + "3500ms}":                              true,
		fencing + hook + "3s, master: /bin/true}":                                             true,
		agent + "}]":                      true,
		agent + ", monitor_timeout: 1s}]": false,
		agent + ", monitor_timeout: 2s}]": true,
	} {
		c, err := config.Vet("-", strings.NewReader(head+text))
		if err != nil {
			t.Fatal(err)
		}
		if got := shortWatchdog(c, ocf.Metadata{}.Timing); (got != nil) != warns {
			t.Errorf("%s: got %v", text, got)
		}
	}
}
