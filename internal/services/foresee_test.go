package services

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/systemd"
)

func TestForeseeAllowsForWhatStartsEarlier(t *testing.T) {
	link := filepath.Join(t.TempDir(), "current")
	if err := os.Symlink("/srv/disk/release", link); err != nil {
		t.Fatal(err)
	}
	type lack = systemd.Lack
	disk := list("srv-disk.mount")
	daemon := list("data.service")
	params := map[string]string{"directory": "/srv/disk/"}
	fileSystem := []Service{Of(&ocf.Resource{Name: "disk", Type: "Filesystem", Params: params})}
	drbd := []Service{Of(&ocf.Resource{Name: "drbd", Type: "drbd"})}
	for name, c := range map[string]struct {
		earlier      []Service
		dependencies []string
		lack         lack
		warns        bool
	}{
		"an executable":                  {nil, nil, lack{Path: "/srv/disk/app"}, true},
		"on an earlier mount":            {disk, nil, lack{Path: "/srv/disk/app"}, false},
		"through a link to it":           {disk, nil, lack{Path: link + "/app"}, false},
		"beside it":                      {disk, nil, lack{Path: "/srv/disk2/app"}, true},
		"on an agent's file system":      {fileSystem, nil, lack{Path: "/srv/disk/app"}, false},
		"beside that":                    {fileSystem, nil, lack{Path: "/opt/app"}, true},
		"on a required mount":            {nil, []string{"srv-disk.mount"}, lack{Path: "/srv/disk/app"}, false},
		"after another service":          {daemon, nil, lack{Path: "/opt/app"}, false},
		"after a dependency":             {nil, []string{"fetch.service"}, lack{Path: "/opt/app"}, false},
		"of that dependency":             {nil, []string{"fetch.service"}, lack{By: "fetch.service", Path: "/opt/app"}, true},
		"after its own command":          {nil, nil, lack{Path: "/opt/app", Late: true}, false},
		"a package's":                    {daemon, nil, lack{Path: "/usr/sbin/removed", Late: true}, true},
		"a bare name":                    {daemon, nil, lack{Path: "removed"}, true},
		"a device":                       {nil, nil, lack{Path: "/dev/drbd0"}, true},
		"an agent's device":              {drbd, nil, lack{Path: "/dev/drbd0"}, false},
		"a unit":                         {daemon, nil, lack{Unit: "db.service"}, true},
		"a mount unit":                   {disk, nil, lack{Unit: "srv-www.mount"}, true},
		"the unit of an agent's mount":   {fileSystem, nil, lack{Unit: "srv-disk.mount"}, false},
		"a requisite":                    {nil, nil, lack{Unit: "srv-disk.mount", Inactive: true}, true},
		"a requisite that starts before": {list("db.target"), nil, lack{Unit: "db.target", Inactive: true}, false},
	} {
		simulate(t, func(f *fixture) {
			mounts := map[string]string{"srv-disk.mount": "/srv/disk"}
			f.SetNeeds("srv-disk.mount", systemd.Needs{Mounts: mounts})
			f.SetNeeds("app.service", systemd.Needs{Lacks: []lack{c.lack}, Starts: c.dependencies, Mounts: mounts})
			d, found := Foresee(f.Context(), f, Standby{Name: "vm2", Items: slices.Concat(c.earlier, list("app.service"))})
			if found != c.warns {
				f.Errorf("%s: %v", name, d)
			}
		})
	}
}

func TestForeseeWarnsOfAPortOnlyIfTheUnitCouldNotBindIt(t *testing.T) {
	for name, c := range map[string]struct {
		needed, owner, taken string
		warns                bool
	}{
		"the same address":         {"0.0.0.0:80", "other", "0.0.0.0:80", true},
		"one of all addresses":     {"[::]:80", "other", "127.0.0.1:80", true},
		"all addresses":            {"192.0.2.20:80", "other", "[::]:80", true},
		"another address":          {"192.0.2.20:53", "other", "127.0.0.53:53", false},
		"another family":           {"0.0.0.0:80", "other", "[::1]:80", false},
		"a proxy on all hosts":     {"127.0.0.1:8080", "other", "0.0.0.0:80", false},
		"its own socket":           {"0.0.0.0:80", "app.socket", "0.0.0.0:80", false},
		"what its start displaces": {"0.0.0.0:80", "placeholder", "0.0.0.0:80", false},
	} {
		simulate(t, func(f *fixture) {
			f.SetNeeds("app", systemd.Needs{Displaces: []string{"placeholder"}})
			f.Listen(c.owner, c.taken)
			f.Queue(c.owner, true)
			time.Sleep(time.Second)
			binds := []hostreport.Bind{{Unit: "app", At: netip.MustParseAddrPort(c.needed)}}
			d, found := Foresee(f.Context(), f, Standby{Name: "vm2", Items: list("app.socket", "app"), Binds: binds})
			if found != c.warns || strings.Contains(d.Text, "listens on "+c.taken) != c.warns {
				f.Errorf("%s: %v", name, d)
			}
		})
	}
}

func TestBindsLeaveOutThePortsThatChange(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Listen("b", "0.0.0.0:41234", "0.0.0.0:443", "0.0.0.0:443")
		f.hold()
		got, err := Binds(f.Context(), f, list("a", "b"))
		want := []hostreport.Bind{{Unit: "b", At: netip.MustParseAddrPort("0.0.0.0:443")}}
		if err != nil || !slices.Equal(got, want) {
			f.Errorf("got %v, %v", got, err)
		}
	})
}
