package cutover

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/vipd/vipd/election/trust"
)

func memberCredentials(t *testing.T) *trust.Credentials {
	t.Helper()
	const id = "ff3b17715efe7f02"
	authority, err := trust.NewAuthority(id, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	credentials, err := trust.Issue(authority, id, id, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return credentials
}

// serve accepts connections as a peer port does, and returns its address.
func serve(t *testing.T, wire trust.Wire, keys trust.Keys) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			wire.Server(t.Context(), conn, keys)
			conn.Close()
		}
	}()
	return listener.Addr().String()
}

func TestAskTellsWhatRunsOnTheBackup(t *testing.T) {
	own := netip.MustParseAddrPort("127.0.0.1:0")
	plain := trust.TLS{Now: time.Now}
	ready := Answer{Name: "vm2", Detect: time.Second}
	backup := func(dialled error) Wire {
		dial := func(_ context.Context, address string) (net.Conn, error) {
			if address != own.String() {
				t.Errorf("the backup calls %s", address)
			}
			conn, _ := net.Pipe()
			return conn, dialled
		}
		return Wire{Wire: plain, Dial: dial, Describe: func() Answer { return ready }}
	}
	blocked := ready
	blocked.CallBackFailure = "no route to host"
	for want, address := range map[Answer]string{
		ready:          serve(t, backup(nil), trust.Keys{}),
		blocked:        serve(t, backup(errors.New(blocked.CallBackFailure)), trust.Keys{}),
		{Member: true}: serve(t, backup(nil), trust.Keys{Member: memberCredentials(t)}),
	} {
		if got, err := Ask(t.Context(), own, address); err != nil || got != want {
			t.Errorf("%+v, %v; want %+v", got, err, want)
		}
	}
	if got, err := Ask(t.Context(), own, serve(t, plain, trust.Keys{})); err == nil {
		t.Errorf("a host that neither answers nor is a member is taken for %+v", got)
	}
}

func TestWireHandsAHandshakeOn(t *testing.T) {
	conn, err := net.Dial("tcp", serve(t, Wire{Wire: trust.TLS{Now: time.Now}}, trust.Keys{}))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, _, err = trust.TLS{Now: time.Now}.Client(t.Context(), conn, trust.Members, trust.Keys{Member: memberCredentials(t)})
	if !errors.Is(err, trust.ErrLostData) {
		t.Error(err)
	}
}
