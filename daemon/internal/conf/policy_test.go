package conf

import (
	"testing"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon/internal/conftest"
	"github.com/vipd/vipd/internal/ocf"
)

func TestExclusiveGroupHasFencingStorageOrAPlaceForItsVIPs(t *testing.T) {
	plain := func() *config.Config { return conftest.Serving("", "192.0.2.1/24", "a.service", "b.socket") }
	if isExclusive(plain()) {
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
		if change(c); !isExclusive(c) {
			t.Errorf("a group with %s is not exclusive", name)
		}
	}
}
