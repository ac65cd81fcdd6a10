package hostfacts

import (
	"fmt"
	"testing"
)

func TestDirectRoutesLeaveOutNAT(t *testing.T) {
	const table = `IP Virtual Server version 1.2.1 (size=4096)
Prot LocalAddress:Port Scheduler Flags
  -> RemoteAddress:Port Forward Weight ActiveConn InActConn
TCP  0A0B0C64:0050 rr
  -> 0A0B0C02:0050      Route   1      0          0
  -> 0A0B0C03:0050      Masq    1      0          0
TCP  [2001:0db8:0000:0000:0000:0000:0000:0064]:0050 rr
  -> [2001:0db8:0000:0000:0000:0000:0000:0002]:0050      Tunnel  1      0          0
`
	var got string
	for _, r := range directRoutes(table) {
		got += fmt.Sprintf("%s>%s ", r.Service, r.Server)
	}
	if want := "10.11.12.100>10.11.12.2 2001:db8::64>2001:db8::2 "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
