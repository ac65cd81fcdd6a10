package config

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

func TestWatchdogKeys(t *testing.T) {
	const (
		head  = "node: {address: 10.0.0.1}\nvip: {interface: lo, addresses: [10.0.0.9]}\nservices: [a]\n"
		alone = "fencing: {watchdog: /dev/watchdog}\n"
		group = "groups: {db: {vip: {addresses: none}, services: [b], fencing: {watchdog: /dev/watchdog"
	)
	for text, want := range map[string]string{
		alone: "",
		"fencing: {watchdog: /dev/watchdog, agent: fence_dummy, targets: {a: {plug: 1}}}": "",
		alone + "hooks: {fence: /bin/true}":                                               "",
		alone + group + "}}}":                                                             "",
		alone + group + ", watchdog_timeout: 5s}}}":                                       "give all groups the same",
		alone + group + "1}}}":                                                            "give all groups the same",
		alone + "grace: 10s":                                                              "lower grace",
		alone + "hooks: {stop_last: true}":                                                "remove stop_last",
		alone + "hooks: {ignore_failure: true}":                                           "remove ignore_failure",
		alone + "hooks: {detach: true}":                                                   "remove detach",
		alone + "hooks: {fence_failure: proceed}":                                         "has no effect",
		"fencing: {watchdog: true}":                                                       "watchdog: /dev/watchdog",
		"fencing: {watchdog_timeout: 5s}":                                                 "has no effect without watchdog",
		"fencing: {watchdog: /dev/watchdog, timeout: 5s}":                                 "write watchdog_timeout",
		"fencing: {watchdog: /dev/watchdog, targets: {a: {ip: b}}}":                       "has no effect without agent",
		"fencing: {watchdog: /dev/watchdog, watchdog_timeout: 2500ms}":                    "whole seconds",
		"fencing: {watchdog: /dev/watchdog, watchdog_timeout: 1s}":                        "2s",
	} {
		c, err := Vet("-", strings.NewReader(head+text))
		if got := hint.Text(err); !strings.Contains(got, want) || (err == nil) != (want == "") {
			t.Errorf("%s: got %q, want %q in it", text, got, want)
		} else if err == nil && (!c.Fences() || c.Watchdog.Device != "/dev/watchdog" || c.Watchdog.Timeout != 10*time.Second) {
			t.Errorf("%s: got %+v", text, c.Watchdog)
		}
	}
}
