//go:build upgrade

package lab

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// scenario is one way to upgrade a cluster.
type scenario struct {
	name string
	features
	holderFirst bool // each host holds when it is upgraded; otherwise only the last one does
}

func scenarios() []scenario {
	return []scenario{
		{name: "groups and relay", groups: true, relay: true, holderFirst: true},
		{name: "witness", witness: true},
	}
}

// upgrade is a mixed cluster on its way from one version to the other.
type upgrade struct {
	*mixed
	previous, current edition
	holderFirst       bool
	failedOver        map[edition]bool // a holder of this version was killed, and the other version took over
}

// TestRollingUpgrade upgrades a cluster of the previous release host by host, and moves the addresses between the
// versions meanwhile.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	previous, current := buildPrevious(t), buildCurrent(t)
	for _, s := range scenarios() {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			u := &upgrade{mixed: newMixed(t, s.features, previous), previous: previous, current: current, holderFirst: s.holderFirst, failedOver: map[edition]bool{}}
			u.step(t, "the first host is upgraded", u.upgradesAHost)
			u.step(t, "the addresses move between the versions", u.movesBothWays)
			u.step(t, "an upgraded holder fails its check", u.failsItsCheck)
			if u.witness {
				u.step(t, "the witness server is upgraded", u.upgradesTheServer)
			} else {
				u.step(t, "the second host is upgraded", u.upgradesAHost)
			}
			u.step(t, "the addresses move between the versions again", u.movesBothWays)
			u.step(t, "the holder is upgraded last", u.upgradesAHost)
			u.step(t, "all are upgraded", u.goesRound)
			u.step(t, "a follower goes back", u.goesBack)
			u.step(t, "the addresses move to and from the host that has gone back", u.movesBothWays)
			u.step(t, "that host is upgraded again", u.upgradesAHost)
			if !u.failedOver[u.previous] || !u.failedOver[u.current] {
				t.Errorf("a failover in one direction was not tried: %v", u.failedOver)
			}
			u.neverTwo(t)
		})
	}
}

// step ends the test if the step fails, or if two hosts answered for an address meanwhile.
func (u *upgrade) step(t *testing.T, name string, happens func(*testing.T)) {
	t.Helper()
	began := time.Now()
	t.Log(name)
	happens(t)
	for group, p := range u.probers {
		if seen := p.Timeline(p.At(began)); seen.Overlap() != 0 {
			t.Errorf("two hosts answered for group %q for %v: %v", group, seen.Overlap(), seen.Overlaps())
		}
	}
	if t.Failed() {
		t.FailNow()
	}
}

// running returns the hosts that run a version.
func (u *upgrade) running(e edition) []*Host {
	return slices.DeleteFunc(slices.Clone(u.Hosts), func(h *Host) bool { return u.runs[h] != e })
}

// heldBy has a host of that version hold all addresses, and returns that host.
func (u *upgrade) heldBy(t *testing.T, e edition) *Host {
	t.Helper()
	h := u.prober.Answering()
	if u.runs[h] != e {
		h = u.running(e)[0]
	}
	if slices.ContainsFunc(u.names(), func(group string) bool { return u.probers[group].Answering() != h }) {
		u.switchover(t, h)
	}
	return h
}

// upgradesAHost installs and restarts, as with a package.
func (u *upgrade) upgradesAHost(t *testing.T) {
	holder := u.heldBy(t, u.previous)
	h, left := holder, u.running(u.previous)
	if i := slices.IndexFunc(left, func(o *Host) bool { return o != holder }); i >= 0 && !u.holderFirst {
		h = left[i]
	}
	u.current.put(t, h)
	u.answers(t, h, u.current, holder)
	from, told := u.prober.Now(), len(notified(t, h))
	if err := u.daemons[h].Stop(); err != nil {
		t.Fatal(err)
	}
	u.start(t, h, u.current)
	now := u.healthy(t)[""]
	u.answers(t, h, u.previous, now)
	if (now == holder) != (h != holder) {
		t.Errorf("%s held before the upgrade of %s, and %s holds now", holder, h, now)
	}
	// What begins when all members have the version may cost no more than a switchover.
	if seen := u.prober.Timeline(from); seen.Longest() > detect/3 {
		t.Errorf("the address was away for longer than a switchover takes: %s", seen.Summary())
	}
	if reason := u.known[""][0].Reason; h == holder && strings.Contains(reason, "silent") {
		t.Errorf("the holder was to hand over, but its successor says: %s", reason)
	}
	if calls := notified(t, h)[told:]; slices.ContainsFunc(calls, func(c Notification) bool { return c.State == "FAULT" }) {
		t.Errorf("%s was told FAULT: %v", h, calls)
	}
}

// answers checks that the command of one version can ask the daemon of the host, which has the other version.
func (u *upgrade) answers(t *testing.T, h *Host, command edition, holder *Host) {
	t.Helper()
	asks := func(args ...string) string {
		t.Helper()
		out, err := h.Run(t.Context(), append([]string{command.path}, h.vipdArgs(u.in("", args...)...)[1:]...)...)
		if err != nil {
			t.Fatalf("version %s: %v", command.version, err)
		}
		return strings.TrimSpace(out)
	}
	if text := asks("status"); strings.Contains(strings.ToLower(text), "not armed") {
		t.Errorf("%s# vipd status, version %s:\n%s", h, command.version, text)
	}
	if name := asks("leader"); name != holder.Name {
		t.Errorf("%s# vipd leader, version %s: %s, want %s", h, command.version, name, holder)
	}
	asks("simulate")
}

// upgradesTheServer restarts the server of the witness on its directory.
func (u *upgrade) upgradesTheServer(t *testing.T) {
	u.current.put(t, u.Client)
	if err := u.server.Restart(); err != nil {
		t.Fatal(err)
	}
	delete(u.failedOver, u.current) // a host of the previous version shall get a vote from the new server too
	u.healthy(t)
}

// movesBothWays has each version hand over to the other, and once kills a holder of each version, when only the
// other version can take over from it.
func (u *upgrade) movesBothWays(t *testing.T) {
	for _, way := range [][2]edition{{u.previous, u.current}, {u.current, u.previous}} {
		u.heldBy(t, way[0])
		holder := u.heldBy(t, way[1])
		if len(u.running(way[1])) == 1 && !u.failedOver[way[1]] {
			u.kills(t, holder)
			u.failedOver[way[1]] = true
		}
	}
}

// kills kills the daemon of the holder, and starts it again after the failover of all addresses.
func (u *upgrade) kills(t *testing.T, holder *Host) {
	t.Helper()
	if err := u.daemons[holder].Signal(unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	for _, group := range u.names() {
		u.leaves(t, group, holder)
	}
	u.served(t, u.leaves(t, "", holder))
	if err := u.daemons[holder].Restart(); err != nil {
		t.Fatal(err)
	}
	u.healthy(t)
}

// leaves waits until another host than holder answers for the address of a group, and returns that host.
func (u *upgrade) leaves(t *testing.T, group string, holder *Host) *Host {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	successor, err := u.probers[group].Settled(ctx, 100*time.Millisecond, func(h *Host) bool { return h != holder })
	if err != nil {
		t.Fatalf("group %q should leave %s, version %s: %v", group, holder, u.runs[holder].version, err)
	}
	return successor
}

// failsItsCheck needs a switchover that no operator has asked for, to a host of the previous version.
func (u *upgrade) failsItsCheck(t *testing.T) {
	holder := u.heldBy(t, u.current)
	if err := holder.Sicken(); err != nil {
		t.Fatal(err)
	}
	u.leaves(t, "", holder)
	if err := holder.Cure(); err != nil {
		t.Fatal(err)
	}
	u.healthy(t)
}

// goesRound has each host hold once.
func (u *upgrade) goesRound(t *testing.T) {
	if left := u.running(u.previous); len(left) > 0 {
		t.Fatalf("%v still have the version %s", left, u.previous.version)
	}
	for _, h := range u.Hosts {
		u.switchover(t, h)
	}
}

// goesBack stops, replaces and starts, as without a package; the data directory stays as it is.
func (u *upgrade) goesBack(t *testing.T) {
	holder := u.heldBy(t, u.current)
	h := u.Others(holder)[0]
	if err := u.daemons[h].Stop(); err != nil {
		t.Fatal(err)
	}
	u.types(t, h, 0, "release")
	u.previous.put(t, h)
	u.start(t, h, u.previous)
	if now := u.healthy(t)[""]; now != holder {
		t.Errorf("while the follower %s went back, the address went from %s to %s", h, holder, now)
	}
}
