package daemon

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/configtest"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// The layouts are compared between releases, so their text is fixed.
func TestRestartPlanDescribesEachGroup(t *testing.T) {
	c, witness := configtest.Serving("", "192.0.2.1/24", "b.service", "a.service"), configtest.Serving("db", "192.0.2.3/24")
	c.Node.Address, c.DataDir, c.Socket, c.Detect = netip.MustParseAddrPort("192.0.2.9:7600"), "/data", "/socket", time.Second
	r, routeErr := route.ParseRoute("default via 192.0.2.254 table 7")
	rule, ruleErr := route.ParseRule("from 192.0.2.1 table 7 priority 9")
	if err := errors.Join(routeErr, ruleErr); err != nil {
		t.Fatal(err)
	}
	c.VIP.Routing = route.Set{Routes: []route.Route{r}, Rules: []route.Rule{rule}}
	web, disk := configtest.Serving("web", "192.0.2.2/24"), &ocf.Resource{Name: "disk", Provider: "test", Type: "Disk"}
	web.Services, witness.Node.Witness, c.Groups = []config.Service{services.Of(disk)}, true, []*config.Config{web, witness}
	want := restart.Plan{
		Version: "v2", Reservations: true, Formats: []int{restart.Format}, Address: c.Node.Address, DataDir: "/data", Socket: "/socket", Detect: time.Second,
		Layouts: map[string]string{
			"":    "route " + r.String() + "\nrule " + rule.String() + "\nunit a.service\nunit b.service\nvip 192.0.2.1/24 eth0  \n.",
			"web": "ocf " + disk.Digest() + "\nunit disk\nvip 192.0.2.2/24 eth0  \n.",
			"db":  "",
		},
	}
	if diff := cmp.Diff(want, RestartPlan(c, "v2"), cmpopts.EquateComparable(netip.AddrPort{})); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestReloadBeforeARestartLeavesTheKeysOfANewProcess(t *testing.T) {
	now, file := configtest.Serving("", "192.0.2.1/24"), configtest.Serving("", "192.0.2.1/24", "a.service")
	now.Node.Name, now.Detect = "old", time.Second
	added := configtest.Serving("web", "192.0.2.2/24")
	file.Groups = []*config.Config{added}
	for _, part := range file.All() {
		part.Node.Name, part.Detect, part.ScheduledEvents, part.VIP.Relay = "new", time.Minute, true, new(vip.RelayConfig)
	}
	next := config.WithRestartKeys(file, now)
	for _, part := range next.All() {
		if part.Node.Name != "old" || part.Detect != time.Second || part.ScheduledEvents {
			t.Errorf("group %q has %+v", part.Group, part)
		}
	}
	if next.VIP.Relay != nil || next.In("web").VIP.Relay == nil || len(next.Services) != 1 {
		t.Errorf("only a new group may get a relay, and the unit must be added: %+v", next)
	}
	if file.Node.Name != "new" || added.Node.Name != "new" {
		t.Error("the file was modified")
	}
}

func TestRestartIsRefusedWithStorageWithoutFencing(t *testing.T) {
	file := filepath.Join(t.TempDir(), "vipd.yaml")
	const text = "node: {name: vm1, address: 192.0.2.9}\nvip: {interface: eth0, addresses: [192.0.2.1]}\nservices: [mariadb]"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	share := &ocf.Resource{Name: "nas", Provider: "heartbeat", Type: "Filesystem", Params: map[string]string{"fstype": "nfs"}}
	c.Services = append([]config.Service{services.Of(share)}, c.Services...)
	if p := RestartPlan(c, "v2"); !strings.Contains(p.Refusal, "mariadb") {
		t.Errorf("the refusal is %q", p.Refusal)
	}
}
