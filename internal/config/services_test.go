package config

import (
	"slices"
	"testing"
	"time"
)

func TestServicesHaveFullNamesAndTimeouts(t *testing.T) {
	c, err := parse("vipd.yaml", []byte(`
node: {address: 10.11.12.4}
vip: {interface: eth0, addresses: [198.51.100.126]}
services: [srv.mount, php8.2-fpm, {unit: postgresql@15-main, stop_timeout: 1h, restart_timeout: 0s}]
hooks: {fence: /etc/vipd/fence.sh}
probe: {listen: 10.11.12.4:761, wait_for_hook: true}
`), hostname)
	if err != nil {
		t.Fatal(err)
	}
	want := []Service{
		{Unit: "srv.mount", StopTimeout: 2 * time.Minute, RestartTimeout: 10 * time.Second},
		{Unit: "php8.2-fpm.service", StopTimeout: 2 * time.Minute, RestartTimeout: 10 * time.Second},
		{Unit: "postgresql@15-main.service", StopTimeout: time.Hour, RestartIsLimited: true},
	}
	if !slices.Equal(c.Services, want) {
		t.Errorf("got %v, want %v", c.Services, want)
	}
	reordered := *c
	reordered.Services = []Service{want[1], want[0], want[2]}
	if len(Difference(c, &reordered)) == 0 {
		t.Error("another order is no difference")
	}
}
