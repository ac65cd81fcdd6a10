//go:build integration && upgrade && record

package lab

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/vipd/vipd/test/compat"
)

// troubledGroups continues [releaseSiteKeys] with groups whose states set further fields of the record. vm1 cannot
// hold any of them.
const troubledGroups = `  web:
    vip: {interface: eth0, addresses: [198.18.1.2/32]}
    services: [web]
    checks: [{name: page, file: /etc/vipd/vipd.yaml, when: holder, timeout: 10s}]
    probe: {listen: '0.0.0.0:762', wait_for_hook: true}
    drain_time: 100ms
    hooks: {notify: /bin/true, prepare: /bin/true, fence: /bin/true, fence_failure: proceed}
  primary:
    vip: {addresses: none}
    all_unhealthy: release
    checks: [{name: primary, script: [/bin/sh, -c, 'echo role; grep -q ^node.*vm2 /etc/vipd/vipd.yaml'], exclusive: true, timeout: 10s}]
    hooks: {notify: [/bin/sh, -c, '[ $2 = MASTER ]'], stop_last: true}
  spare:
    vip: {interface: spare, addresses: [198.18.1.3/32]}
    priority: 150
    preempt: true
    grace: 10s
    checks: [{name: slow, script: [/bin/sleep, '10'], timeout: 50ms, weight: -20}, {name: cable, link: spare}]
`

// recordRestarts has both hosts of a site restart in many different states, and writes the file for [compat.Restarts].
func recordRestarts(t *testing.T, e edition) {
	s := newReleaseSite(t, e)
	hosts := []*System{s.vm1, s.vm2}
	for _, on := range hosts {
		s.run(on, "cp /etc/systemd/system/data.service /etc/systemd/system/web.service && systemctl daemon-reload && "+
			"ip link add spare up type veth peer name other && ip link set other up && "+
			"cat >>/etc/vipd/vipd.yaml <<'END' && vipd reload\n"+troubledGroups+"END")
	}
	s.eventually(s.vm2, "vipd transfer -g spare vm2 && vipd transfer -g primary vm2 && vipd transfer -g web vm1")
	s.run(s.vm1, "ip link set other down && vipd pause -g db && vipd freeze -g db && ip address delete "+s.Floating.String()+"/32 dev eth0")
	s.eventually(s.vm1, "vipd status -g spare | grep -i unhealthy && ip address | grep "+s.Floating.String())
	s.eventually(s.vm1, "systemctl is-active web && systemctl kill --signal KILL web")
	s.eventually(s.vm2, "systemctl is-active web")

	// The installed binary is a script, which copies the manifest before the release takes it over.
	copier := fmt.Sprintf("#!/bin/sh\n[ -z \"$VIPD_RESTART_FD\" -o \"$1\" != run ] || cat /proc/self/fd/$VIPD_RESTART_FD "+
		">/out/manifest\nexec /opt/%s \"$@\"\n", e.version)
	var all []compat.Restart
	for _, on := range hosts {
		plan := s.run(on, "echo 'log: {level: debug}' >>/etc/vipd/vipd.yaml && vipd successor --config /etc/vipd/vipd.yaml")
		s.run(on, "cat >/opt/copier <<'END' && "+installLine("/opt/copier")+" && vipd restart\n"+copier+"END")
		all = append(all, compat.Restart{
			Host: on.Host.Name, Config: on.Read("etc/vipd/vipd.yaml"), Plan: json.RawMessage(plan), Manifest: json.RawMessage(on.Read("out/manifest")),
		})
	}
	text, err := json.Marshal(all)
	if err == nil {
		err = os.WriteFile(filepath.Join("..", "compat", "testdata", compat.RestartFile(e.version)), append(text, '\n'), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}
