//go:build integration

package lab

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// leftoverHook is a notify script that works only outside the sandbox, and does not know the state STOP.
const leftoverHook = `#!/bin/sh
case $3 in MASTER) touch /etc/promoted ;; BACKUP | FAULT) rm -f /etc/promoted ;; *) exit 1 ;; esac
echo hook $3 >>/out/trace
`

func TestDaemonThatDoesNotReturnLeavesNoService(t *testing.T) {
	t.Parallel()
	s, write := loneHost(t, map[string]string{
		"etc/systemd/system/data.service":    tracedUnit(""),
		"etc/systemd/system/app.service":     tracedUnit(""),
		"etc/systemd/system/other.service":   "[Service]\nExecStart=sleep infinity\n",
		"usr/lib/ocf/resource.d/test/level":  levelAgent,
		"usr/lib/ocf/resource.d/test/notify": leftoverHook,
	})
	const (
		serves  = "test -e /etc/promoted && test -e /run/started && systemctl is-active other && vipd status | grep -i holds"
		stopped = "! test -e /etc/promoted && ! test -e /run/started && ! systemctl is-active data app other && ! test -e /run/vipd/vipd.service.json"
		kill    = "kill -9 $(systemctl show -P MainPID vipd); "
		waits   = "until [ $(systemctl show -P SubState vipd) = auto-restart ]; do sleep 0.01; done; "
	)
	file := write("[data, {ocf: test:level}, app]\nhooks: {notify: /usr/lib/ocf/resource.d/test/notify}\n" +
		"groups: {b: {vip: {interface: eth0, addresses: [192.0.2.77]}, services: [other]}}")
	s.run(s.vm1, file+"systemctl start vipd && vipd init")
	for _, death := range []string{
		"echo nonsense >>/etc/vipd/vipd.yaml; " + kill,
		kill + waits + "systemctl stop vipd",
		// The next daemon waits for this address for ever, since the new data directory has no other.
		"sed -i 's|^node: .*|node: {address: 192.0.2.78}\\ndata_dir: /var/lib/vipd/new|' /etc/vipd/vipd.yaml; " + kill,
	} {
		s.run(s.vm1, file+"systemctl restart vipd")
		s.eventually(s.vm1, serves)
		s.run(s.vm1, "vipd restart && : >/out/trace; "+death)
		s.eventually(s.vm1, stopped)
		if got := s.vm1.Read("out/trace"); got != "hook BACKUP\nstop app\nstop data\n" {
			s.fatal("after %s the trace is\n%s", death, got)
		}
	}

	// A daemon that returns takes over, and an unmanaged service is the operator's.
	s.run(s.vm1, file+"systemctl restart vipd")
	s.eventually(s.vm1, serves)
	s.run(s.vm1, kill+waits)
	s.eventually(s.vm1, serves)
	s.run(s.vm1, "vipd service stop --group b && vipd service unmanage --group b")
	s.run(s.vm1, "systemctl start other; "+kill+waits+"systemctl stop vipd")
	s.eventually(s.vm1, "! systemctl is-active data && ! test -e /run/vipd/vipd.service.json")
	s.run(s.vm1, "systemctl is-active other")
	if n := strings.Count(s.vm1.Read("out/log"), "has not returned"); n != 4 {
		s.fatal("the service was stopped for a dead daemon %d times", n)
	}
}

func TestInstanceThatDoesNotReturnStopsOnlyItsOwnService(t *testing.T) {
	t.Parallel()
	files := map[string]string{
		"etc/systemd/system/app.service":     tracedUnit(""),
		"usr/lib/ocf/resource.d/test/notify": leftoverHook,
		dropIns + "b.conf":                   "[Service]\nRestartSec=1h\n",
	}
	for _, name := range []string{"vipd@.service", "vipd-close@.service", "vipd-scripts@.service", "vipd-scripts@.socket"} {
		files["etc/systemd/system/"+name] = testkit.Read(t, units+name)
	}
	s, write := loneHost(t, files)
	const web = "/etc/vipd/web.yaml"
	s.run(s.vm1, write("[]\nhooks: {notify: /usr/lib/ocf/resource.d/test/notify}")+
		`sed 's/^node: {address: \(.*\)}/node: {address: "\1:7601"}/; s/addresses: .*/addresses: [192.0.2.77]}/' /etc/vipd/vipd.yaml >`+web)
	s.run(s.vm1, write("[app]")+"systemctl start vipd vipd@web && vipd init && vipd init --config "+web)
	s.eventually(s.vm1, "test -e /etc/promoted && systemctl is-active app")
	s.run(s.vm1, "echo nonsense >>"+web+"; systemctl kill --signal=KILL vipd@web; systemctl stop vipd@web")
	s.eventually(s.vm1, "! test -e /etc/promoted && ! test -e /run/vipd/vipd@web.service.json")
	s.run(s.vm1, "systemctl is-active app && systemctl kill --signal=KILL vipd")
	s.eventually(s.vm1, "! systemctl is-active app")
}
