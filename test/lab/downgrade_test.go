//go:build integration && upgrade

package lab

import (
	"testing"

	"github.com/vipd/vipd/test/compat"
	"github.com/vipd/vipd/test/testkit"
)

// Keys that [compat.ThirdRelease] refuses, one on each line. Each host has its own cloud provider and fence devices, as files.
const (
	resourceKeys = "services: [{ocf: 'test:liar', params: {text: x}}]\ncloud: {script: /etc/vipd/cloud.sh, interval: 1s}\n"
	fencingKey   = "fencing: {agent: fence_dummy, params: {type: file}, targets: {vm1: {status-file: /out/vm1}, vm2: {status-file: /out/vm2}}}\n"
	removeKeys   = `sed -i -E '/^(services|cloud|fencing):/d' /etc/vipd/vipd.yaml`
)

// newDowngradeSite returns a site whose hosts have both versions in /opt, and the keys above in /opt/keys.
func newDowngradeSite(t *testing.T, keys string) *unitSite {
	t.Helper()
	return newSiteWith(t, keys, map[string]string{
		"opt/previous": testkit.Read(t, buildCommit(t, compat.ThirdRelease).path),
		"opt/current":  testkit.Read(t, vipdOf(t)),
		"opt/keys":     keys,
		"opt/fencing":  fencingKey,
		agentFile:      testAgent,
		"out/vm1":      "on",
		"out/vm2":      "on",

		"etc/vipd/cloud.sh": "#!/bin/sh\n[ $1 = status ] || touch /run/claimed\n[ -e /run/claimed ]\n",
	})
}

// downgrade follows docs/upgrade.md.
func (s *unitSite) downgrade(on *System) {
	s.Helper()
	s.run(on, removeKeys+" && systemctl stop vipd && vipd release && install /opt/previous /usr/bin/vipd && rm -f /run/claimed && systemctl start vipd")
}

func (s *unitSite) upgrade(on *System) {
	s.Helper()
	s.run(on, "install /opt/current /usr/bin/vipd && systemctl restart vipd")
}

func TestDowngradeAndUpgradeFenceNobody(t *testing.T) {
	t.Parallel()
	s := newDowngradeSite(t, resourceKeys+fencingKey)
	hosts := []*System{s.vm2, s.vm1}
	onEach := func(step func(*System)) {
		for _, h := range hosts {
			step(h)
			s.eventually(h, "vipd status -o json | grep '\"reachable\": 3'")
		}
	}
	onEach(func(h *System) { s.run(h, removeKeys+" && vipd reload") })
	s.eventually(s.vm1, "! test -e /run/liar")
	onEach(s.downgrade)
	onEach(s.upgrade)
	s.eventually(s.vm1, "vipd transfer vm1")
	onEach(func(h *System) { s.run(h, "cat /opt/keys >>/etc/vipd/vipd.yaml && vipd reload") })
	s.eventually(s.vm1, "test -e /run/liar -a -e /run/claimed && vipd status --check")

	s.run(s.vm1, "vipd transfer vm2 && ! test -e /run/liar")
	s.eventually(s.vm2, "test -e /run/liar -a -e /run/claimed")
	for _, h := range hosts {
		if power := h.Read("out/vm1") + h.Read("out/vm2"); power != "onon" {
			s.fatal("%s has fenced a host: the devices say %q", h.Host, power)
		}
	}
	if seen := s.prober.Timeline(0); seen.Overlap() != 0 {
		t.Errorf("two hosts answered: %v", seen.Overlaps())
	}
}

func TestDowngradeKeepsAFailedStop(t *testing.T) {
	t.Parallel()
	const waits = "grep 'the services wait' /out/log && vipd status | grep 'vipd confirm-stopped vm1' && ! test -e /run/liar"
	s := newDowngradeSite(t, resourceKeys)
	s.run(s.vm1, "touch /run/lie; systemctl stop vipd")
	s.eventually(s.vm2, waits)

	s.downgrade(s.vm2)
	s.holds(s.vm2)
	s.eventually(s.vm2, `vipd status -o json | grep '"stop_failure": "ocf: '`) // so its snapshots have it too

	s.upgrade(s.vm2)
	s.holds(s.vm2)
	s.run(s.vm2, ": >/out/log; cat /opt/keys >>/etc/vipd/vipd.yaml && vipd reload")
	s.eventually(s.vm2, waits)
	s.run(s.vm2, "cat /opt/fencing >>/etc/vipd/vipd.yaml && vipd reload")
	s.eventually(s.vm2, "test -e /run/liar -a -e /run/claimed && grep -x off /out/vm1")
}
