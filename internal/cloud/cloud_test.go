package cloud

import (
	"net/netip"
	"testing"

	"github.com/vipd/vipd/health"
)

func TestATargetInAWSGetsItsDriver(t *testing.T) {
	aws := new(fake)
	if got := Drivers(func(Target) Driver { return aws })(Target{AWS: new(AWS)}); got != aws {
		t.Errorf("got %T", got)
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
		{AWS: &AWS{ElasticIP: "eipalloc-1"}},
		{Script: health.Script{Command: []string{"/bin/true"}}},
	} {
		if seen[target.identity()] {
			t.Errorf("another target has the identity of %+v", target)
		}
		seen[target.identity()] = true
	}
}
