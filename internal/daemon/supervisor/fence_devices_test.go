package supervisor

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
)

func TestReplacementIsAnotherMachineWithTheSameName(t *testing.T) {
	previous := cluster.Member{ID: "old", Name: "vm1", Address: "10.11.12.4:7600"}
	for name, test := range map[string]struct {
		member  cluster.Member
		refused [2]bool // by a hook, and by an agent
	}{
		"the previous holder":              {previous, [2]bool{}},
		"it has moved":                     {cluster.Member{ID: "old", Name: "vm1", Address: "10.11.12.9:7600"}, [2]bool{}},
		"another has its name and address": {cluster.Member{ID: "new", Name: "vm1", Address: previous.Address}, [2]bool{true, true}},
		"it was removed":                   {cluster.Member{ID: "new", Name: "vm4", Address: "10.11.12.9:7600"}, [2]bool{}},
		"another machine has its name":     {cluster.Member{ID: "new", Name: "vm1", Address: "10.11.12.9:7600"}, [2]bool{false, true}},
	} {
		s := cluster.Status{ID: "self", Members: []cluster.MemberStatus{{Member: test.member}}}
		target := dirty.Identity{ID: previous.ID, Name: previous.Name, Address: previous.Address}
		if got := [2]bool{checkNotReplaced(s, target, false) != nil, checkNotReplaced(s, target, true) != nil}; got != test.refused {
			t.Errorf("%s: refused: %v, want %v", name, got, test.refused)
		}
	}
}

func TestDeviceThatTheLeaderKnowsAsWrongNeedsAPassedTest(t *testing.T) {
	for found, want := range map[fence.Identification][2]bool{fence.Untested: {true, false}, fence.Right: {true, true}, fence.Wrong: {false, false}} {
		got := [2]bool{checkIdentified(found, dirty.Order{}) == nil, checkIdentified(found, dirty.Order{Tested: true}) == nil}
		if got != want {
			t.Errorf("identification %d permits %v, want %v", found, got, want)
		}
	}
}

func TestDeviceKeyChangesWithTheMemberAndItsTarget(t *testing.T) {
	key := func(id, file string) string {
		return deviceKey(&fence.Device{Targets: map[string]fence.Settings{"vm1": {File: file}}}, id, "vm1")
	}
	if first := key("a", "/one"); first == key("b", "/one") || first == key("a", "/two") {
		t.Errorf("another device has the key %s", first)
	}
}

func TestFenceNeedsFencingAndAnotherAddress(t *testing.T) {
	c := new(config.Config)
	c.Node.Address = netip.MustParseAddrPort("192.0.2.1:7600")
	other := dirty.Identity{Address: "192.0.2.2:7600"}
	if err := checkCanFence(c, other); err == nil || !strings.Contains(err.Error(), "has no fencing") {
		t.Errorf("without fencing: %v", err)
	}
	c.Watchdog.Device = "/dev/watchdog"
	if err := checkCanFence(c, other); err == nil || !strings.Contains(err.Error(), "no watchdog is on record") {
		t.Errorf("with only a watchdog: %v", err)
	}
	c.Hooks.Fence = []string{"fence"}
	if err := checkCanFence(c, other); err != nil {
		t.Error(err)
	}
	if checkCanFence(c, dirty.Identity{Address: "192.0.2.1:7600"}) == nil {
		t.Error("a host fences its own address")
	}
}

func TestFenceTimeoutIsThatOfTheAgentOrTheHooks(t *testing.T) {
	c := new(config.Config)
	c.Hooks.Timeout = time.Second
	ofHooks := fenceTimeout(c)
	c.Hooks.Agent = &fence.Device{Timeout: time.Minute}
	if ofAgent := fenceTimeout(c); ofHooks != time.Second || ofAgent != time.Minute {
		t.Errorf("got %s and %s", ofHooks, ofAgent)
	}
}
