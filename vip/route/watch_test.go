//go:build integration

package route

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"github.com/vipd/vipd/test/testkit"
)

func TestDeletedEntriesReturnWithoutInstall(t *testing.T) {
	instance := network(t)
	set, _ := allKinds(t)
	m := NewManager(instance, set, zap.NewNop())
	defer m.Maintain()()
	must(t, m.Install())
	want := shown(t)
	for _, drift := range [][]string{
		{"route del blackhole 10.5.0.0/16"},
		{"route del 2001:db8:1::/48"},
		{"rule del priority 16384"},
		{"-6 rule del priority 16383"},
	} {
		ip(t, drift...)
		testkit.Eventually(t, "the repair after ip "+drift[0], func() bool { return cmp.Equal(want, shown(t)) })
	}
	m.Remove()
	expect(t, "removed", nil)
}

func TestWatchIgnoresTheEntriesOfOtherPrograms(t *testing.T) {
	network(t)
	ip(t, "link add other type veth peer name other2")
	socket, err := subscribe()
	must(t, err)
	defer socket.Close()
	woken := func() bool { // the kernel has queued the message before ip(8) exits
		must(t, socket.SetReadDeadline(time.Now().Add(200*time.Millisecond)))
		_, err := socket.Read(make([]byte, 1))
		return !errors.Is(err, os.ErrDeadlineExceeded)
	}
	ip(t, "route add 10.1.0.0/16 dev eth0 proto bgp", "route del 10.1.0.0/16", "-6 route add 2001:db8:1::/48 dev eth0", "-6 route del 2001:db8:1::/48",
		"rule add priority 5 table 7", "rule del priority 5", "route add 10.2.0.0/16 dev eth0 proto 118", "link set eth0 alias x")
	if woken() {
		t.Error("a change that concerns no entry wakes the daemon")
	}
	ip(t, "link set other up")
	testkit.Eventually(t, "the message that an interface is up", woken)
}
