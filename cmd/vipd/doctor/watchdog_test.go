package doctor

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/config"
)

func TestShortWatchdogCountsAllOfAStop(t *testing.T) {
	const head = "node: {address: 10.0.0.1}\nvip: {addresses: none}\n"
	const fencing = "fencing: {watchdog: /dev/watchdog}\n"
	for text, warns := range map[string]bool{
		"services: [a]":           false,
		fencing + "services: [a]": true,
		fencing + "services: [{unit: a, stop_timeout: 9s}]":                                          false,
		fencing + "services: [{unit: a, stop_timeout: 9s}]\ngrace: 1s":                               true,
		fencing + "services: [{unit: a, stop_timeout: 5s}]\nhooks: {notify: /bin/true, timeout: 5s}": true,
	} {
		c, err := config.Vet("-", strings.NewReader(head+text))
		if err != nil {
			t.Fatal(err)
		}
		if got := ShortWatchdog(c); (got != nil) != warns {
			t.Errorf("%s: got %v", text, got)
		}
	}
}
