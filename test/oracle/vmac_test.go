//go:build integration

package oracle

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/keepalived"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// The import drops use_vmac, and says that neighbours learn the holder's own MAC address.
func TestANeighbourFollowsFromTheVirtualMAC(t *testing.T) {
	tier.Verify(t)
	t.Parallel()
	const vip = "10.11.12.200"
	s := newSide(t, "vmac", 1)
	t.Cleanup(func() { must(t, s.Close()) })
	h := s.Hosts[0]
	file, err := h.WriteFile("keepalived.conf", fmt.Sprintf(
		"vrrp_instance A {\n interface eth0\n virtual_router_id 7\n version 3\n advert_int 0.1\n use_vmac\n virtual_ipaddress { %s/24 }\n}\n", vip), 0o644)
	must(t, err)
	neighbourIs := func(mac string) func() bool {
		return func() bool {
			entry, err := s.Client.Run(t.Context(), "ip", "neigh", "show", vip)
			must(t, err)
			return strings.Contains(entry, mac)
		}
	}
	must(t, s.Client.IP("neigh add "+vip+" lladdr 02:00:00:00:00:01 dev eth0 nud stale"))
	s.startKeepalived(t, 0, file)
	testkit.Eventually(t, "the client knows the virtual MAC", neighbourIs("00:00:5e:00:01:07"))

	in, err := keepalived.Open(file)
	must(t, err)
	imported, err := keepalived.Import([]keepalived.Host{{Config: in, Address: hostAddress(0)}}, keepalived.Options{})
	must(t, err)
	must(t, s.daemons[0].Stop())
	s.startVipd(t, 0, imported.Files[0].Text)
	must(t, s.FormCluster(t.Context()))
	mac := h.MAC()
	testkit.Eventually(t, "the client knows the holder's MAC", neighbourIs(net.HardwareAddr(mac[:]).String()))
}
