package doctor

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/store"
)

func TestInspectionsRunWhereTheyHaveWhatTheyNeed(t *testing.T) {
	const head = "node: {address: 10.11.12.4}\ndetect: 1s\n"
	const vip = "vip: {interface: eth0, addresses: [192.0.2.10]}\n"
	for code, c := range map[diag.Code]struct {
		text  string
		needs access
	}{
		diag.CodeCheckTargetsVIP:       {vip + "checks: [{name: web, tcp: '192.0.2.10:80'}]", fileAccess},
		diag.CodeStopTimeoutShort:      {vip + "probe: {listen: '10.11.12.4:761'}\ndrain_time: 5m", fileAccess},
		diag.CodeProbePortUnprivileged: {vip + "probe: {listen: '10.11.12.4:8080'}", fileAccess},
		diag.CodeWatchdogShort:         {vip + "fencing: {watchdog: /dev/watchdog}\nhooks: {notify: /bin/true}", fileAccess},
		diag.CodeAdminUnusable:         {vip + "admin: {listen: '192.0.2.99:7610'}", hostAccess},
		diag.CodeWitnessUnusable:       {vip + "witness: {url: 'azure://refusing/vipd'}", hostAccess},
		diag.CodeWitnessSlow:           {vip + "witness: {url: 'azure://slow/vipd'}", hostAccess},
	} {
		t.Run(string(code), func(t *testing.T) {
			cfg, err := config.Vet("-", strings.NewReader(head+c.text))
			if err != nil {
				t.Fatal(err)
			}
			host := OfHost(cfg)
			host.TryStore = func(_ context.Context, at config.Witness) (store.Speed, error) {
				if strings.Contains(at.URL, "refusing") {
					return store.Speed{}, errors.New("forbidden")
				}
				return store.Speed{SlowestWrite: time.Second}, nil
			}
			found := host.Inspect(t.Context())
			if !slices.ContainsFunc(found, func(d diag.Diagnostic) bool { return d.Code == code && d.Hint != "" }) {
				t.Errorf("on the host: %v", found)
			}
			if found := OfFile(cfg).Inspect(t.Context()); diag.Has(found, code) != (c.needs == fileAccess) {
				t.Errorf("in the file: %v", found)
			}
		})
	}
}

func TestStopTimeoutCountsOnlyTheHooksThatTheFileHas(t *testing.T) {
	const head = "node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [192.0.2.10]}\n"
	for hooks, warns := range map[string]bool{
		"master: /bin/true, notify: /bin/true":                                      false,
		"master: /bin/true, stop: /bin/true, notify: /bin/true":                     false,
		"master: /bin/true, stop: /bin/true, notify: /bin/true, prepare: /bin/true": true,
		"notify: /bin/true, timeout: 61s":                                           true,
	} {
		cfg, err := config.Vet("-", strings.NewReader(head+"hooks: {"+hooks+"}"))
		if err != nil {
			t.Fatal(err)
		}
		if found := stopTimeout(cfg); len(found) > 0 != warns {
			t.Errorf("%s: %v", hooks, found)
		}
	}
}
