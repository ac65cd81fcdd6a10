package cloud

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/vipd/vipd/health"
)

func TestDriversUseAWSOnlyIfItIsLinked(t *testing.T) {
	target, linked := Target{Settings: Settings{AWS: new(AWS)}}, new(fake)
	if got := Drivers(WithAWS(t.Context(), func(Target) Driver { return linked }))(target); got != linked {
		t.Errorf("with the driver: %T", got)
	}
	if _, err := Drivers(t.Context())(target).Read(t.Context()); !errors.Is(err, ErrRefused) {
		t.Errorf("without the driver: %v", err)
	}
}

func TestAWSMovesSecondaryIPsOnlyByDefault(t *testing.T) {
	for _, a := range []AWS{{Region: "eu-west-1"}, {ElasticIP: "eipalloc-1"}, {RouteTables: []string{"rtb-1"}}} {
		if a.SecondaryIPs() != (a.Region != "") {
			t.Errorf("%#v: %t", a, a.SecondaryIPs())
		}
	}
}

func TestTargetsThatMoveDifferentThingsDiffer(t *testing.T) {
	seen := make(map[string]bool)
	for _, target := range []Target{
		{},
		{Interface: "eth1"},
		{Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1")}},
		{Settings: Settings{AWS: &AWS{ElasticIP: "eipalloc-1"}}},
		{Settings: Settings{Script: health.Script{Command: []string{"/bin/true"}}}},
	} {
		if seen[target.identity()] {
			t.Errorf("another target has the identity of %+v", target)
		}
		seen[target.identity()] = true
	}
}
