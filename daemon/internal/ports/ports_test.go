package ports

import (
	"net"
	"net/netip"
	"testing"

	"github.com/vipd/vipd/config"
)

func TestTheProbePortOfANewGroupMustBeFree(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	probe := config.Probe{Listen: netip.MustParseAddrPort(listener.Addr().String())}
	next := &config.Config{Groups: []*config.Config{{Group: "web", Probe: probe}}}
	if Try(t.Context(), new(config.Config), next) == nil {
		t.Error("a port of another program is accepted")
	}
	if err := Try(t.Context(), &config.Config{Probe: probe}, next); err != nil {
		t.Errorf("a port of this daemon is refused: %v", err)
	}
}
