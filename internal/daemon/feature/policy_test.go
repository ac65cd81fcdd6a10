package feature

import (
	"slices"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/configtest"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/services/ocf"
)

func TestExclusiveGroupHasFencingStorageOrAPlaceForItsVIPs(t *testing.T) {
	plain := func() *config.Config { return configtest.Serving("", "192.0.2.1/24", "a.service", "b.socket") }
	if IsExclusive(plain()) {
		t.Error("a group of plain units is exclusive")
	}
	for name, change := range map[string]func(*config.Config){
		"fencing":         func(c *config.Config) { c.Hooks.Fence = []string{"fence"} },
		"vip_after":       func(c *config.Config) { c.VIPAfter = "a.service" },
		"a mount unit":    func(c *config.Config) { c.Services[1].Unit = "srv.mount" },
		"a swap unit":     func(c *config.Config) { c.Services[1].Unit = "dev-sdb.swap" },
		"an OCF resource": func(c *config.Config) { c.Services[1].OCF = new(ocf.Resource) },
	} {
		c := plain()
		if change(c); !IsExclusive(c) {
			t.Errorf("a group with %s is not exclusive", name)
		}
	}
}

func TestFenceDeviceIsAScriptOrAnAgentButNoWatchdog(t *testing.T) {
	var script, agent, watchdog config.Config
	script.Hooks.Fence = []string{"fence"}
	agent.Hooks.Agent = new(fence.Device)
	watchdog.Watchdog.Device = "/dev/watchdog"
	if s, a, w := HasFenceDevice(&script), HasFenceDevice(&agent), HasFenceDevice(&watchdog); !s || !a || w {
		t.Errorf("a fence device with a script: %t, with an agent: %t, with a watchdog: %t", s, a, w)
	}
}

func TestItemsAreListedInOrderForAGroupAndForTheFile(t *testing.T) {
	file := configtest.Serving("", "192.0.2.1/24", "b.service", "a.service")
	file.Groups = []*config.Config{configtest.Serving("db", "192.0.2.2/24", "c.service")}
	if got := ItemNames(file); got != "b.service a.service" {
		t.Errorf("the default group has the items %q", got)
	}
	var all []string
	for _, item := range Units(file) {
		all = append(all, item.Unit)
	}
	if want := []string{"b.service", "a.service", "c.service"}; !slices.Equal(all, want) {
		t.Errorf("the file has the items %q, want %q", all, want)
	}
}
