package kernel

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/vip"
)

// The gate may have been found broken, or closed for good, just before a reload binds what is new.
func TestNoAddressIsBoundWithoutAGate(t *testing.T) {
	before := vip.Config{Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("192.0.2.100/32"), Interface: "nosuchlink"}}}
	next := before
	next.Addresses = append(next.Addresses[:1:1], vip.Address{Prefix: netip.MustParsePrefix("192.0.2.101/32"), Interface: "nosuchlink"})
	k := New(before, nil, zap.NewNop())
	if err := k.Change(next, time.Second); err != nil {
		t.Errorf("it has tried to: %v", err)
	}
	if len(k.Config().Addresses) != 2 {
		t.Error("the next gate will not guard the new address")
	}
	if err := k.Bind(time.Second); !errors.Is(err, errNeverArmed) {
		t.Errorf("it has tried to: %v", err)
	}
}
