package peerport

import (
	"context"
	"testing"
)

func TestAMemberGetsFewHandshakesAtATime(t *testing.T) {
	var p Port
	begin := func(ctx context.Context, address string) func() {
		t.Helper()
		end, err := p.calls.acquire(ctx, address)
		if (err != nil) != (ctx.Err() != nil) {
			t.Errorf("a handshake with %s: %v", address, err)
		}
		return end
	}
	var end func()
	for range maxHandshakes {
		end = begin(t.Context(), "10.11.12.5:7600")
	}
	over, cancel := context.WithCancel(t.Context())
	cancel()
	begin(over, "10.11.12.5:7600")
	begin(t.Context(), "10.11.12.6:7600") // the first member may be frozen
	end()
	begin(t.Context(), "10.11.12.5:7600")
}
