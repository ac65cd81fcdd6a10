package reload

import (
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/configtest"
)

func TestRenameIsRefusedIfNoAddressLinksTheGroups(t *testing.T) {
	bare := func(name string, units ...string) *config.Config {
		c := configtest.Serving(name, "192.0.2.1/24", units...)
		c.VIP.Addresses, c.NoAddress = nil, true
		return c
	}
	addressed := func(name string) *config.Config { return configtest.Serving(name, "192.0.2.1/24", "a.service") }
	for name, test := range map[string]struct {
		now, next *config.Config
		refused   bool
	}{
		"the old one has no address":   {bare("old", "a.service"), addressed("new"), true},
		"the new one has no address":   {addressed("old"), bare("new", "a.service"), true},
		"both have one":                {addressed("old"), addressed("new"), false},
		"the old one has left already": {&config.Config{Group: "old", Services: addressed("old").Services}, bare("new", "a.service"), false},
		"the name stays":               {bare("old", "a.service"), bare("old", "a.service"), false},
		"the old one has no service":   {bare("old"), bare("new", "a.service"), false},
	} {
		err := refuseUnlinkedRename(&config.Config{Groups: []*config.Config{test.now}}, &config.Config{Groups: []*config.Config{test.next}})
		if (err != nil) != test.refused {
			t.Errorf("%s: %v, want refused: %t", name, err, test.refused)
		}
	}
}
