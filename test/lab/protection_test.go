//go:build integration

package lab

import (
	"fmt"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/daemon/restart"
)

// levelAgent notes the level and the interval of each monitor in /run/levels.
const levelAgent = `#!/bin/sh
case $1 in
meta-data) echo '<resource-agent><actions><action name="monitor" timeout="20s" interval="300ms"/></actions></resource-agent>' ;;
start) echo start >>/run/levels; touch /run/started ;;
stop) rm -f /run/started ;;
monitor) echo "${OCF_CHECK_LEVEL:-none} $OCF_RESKEY_CRM_meta_interval" >>/run/levels; [ -e /run/started ] || exit 7 ;;
esac
`

// loneHost boots one host with more files. write returns the command that gives it a file with these services.
func loneHost(t *testing.T, files map[string]string) (s *unitSite, write func(services string) string) {
	t.Helper()
	l := newTestLab(t, Config{Hosts: 1})
	files["etc/systemd/system/lab.target"] = "[Unit]\nWants=dbus.socket\n"
	s = &unitSite{T: t, Lab: l, vm1: bootSystemd(t, l.Hosts[0], vipdOf(t), files)}
	s.vm2 = s.vm1
	s.eventually(s.vm1, "systemctl is-active dbus.socket")
	return s, func(services string) string {
		return fmt.Sprintf("echo 'node: {address: %s}\nvip: {interface: eth0, addresses: [%s]}\nservices: %s' >/etc/vipd/vipd.yaml; ",
			l.Hosts[0].Address, l.Floating, services)
	}
}

func TestMountUnitsWithoutFencingAreRefused(t *testing.T) {
	t.Parallel()
	const system = "etc/systemd/system/"
	s, write := loneHost(t, map[string]string{
		system + "srv-disk.mount":     "[Mount]\nWhat=/dev/absent\nWhere=/srv/disk\nType=ext4\n",
		system + "srv-disk.automount": "[Automount]\nWhere=/srv/disk\n",
		system + "srv-nas.mount":      "[Mount]\nWhat=nas.invalid:/db\nWhere=/srv/nas\nType=nfs\n",
		system + "srv-bound.mount":    "[Mount]\nWhat=/run/device\nWhere=/srv/bound\nOptions=bind\n",
		system + "dev-absent.swap":    "[Swap]\nWhat=/dev/absent\n",
		system + "db.service":         "[Service]\nExecStart=sleep infinity\n",
	})
	// The mount table gives an active bind mount the source of its file system, here the name of a device.
	s.run(s.vm1, "mkdir /run/device && mount -t proc /dev/absent /run/device && systemctl start srv-bound.mount")
	for services, want := range map[string]string{
		"[srv-disk.mount]":      "vipd.yaml:3:12: services[0]: srv-disk.mount uses the block device /dev/absent",
		"[srv-disk.automount]":  "srv-disk.automount uses the block device",
		"[dev-absent.swap]":     "dev-absent.swap uses the block device",
		"[srv-nas.mount, db]":   "db.service starts after the network file system srv-nas.mount",
		"[srv-bound.mount, db]": "",
	} {
		if got := s.run(s.vm1, write(services)+"vipd check 2>&1 >/dev/null || true"); !strings.Contains(got, want) || want == "" && strings.Contains(got, "fencing") {
			t.Errorf("services: %s: vipd check prints\n%s\nwant %q", services, got, want)
		}
	}
	s.run(s.vm1, write("[srv-disk.mount, db]")+"vipd check; test $? = 2")

	// The daemon forms no cluster, so it mounts nothing.
	s.run(s.vm1, write("[{unit: srv-disk.mount, allow_unfenced: true}]")+"systemctl start vipd")
	s.run(s.vm1, write("[srv-disk.mount]")+"vipd reload 2>&1 | grep 'uses the block device' && ! vipd reload")
	s.run(s.vm1, "vipd "+restart.PlanCommand+" | grep 'uses the block device' && ! vipd restart && systemctl is-active vipd")
}

func TestCheckLevelPassesTheScriptRunner(t *testing.T) {
	t.Parallel()
	s, write := loneHost(t, map[string]string{"usr/lib/ocf/resource.d/test/level": levelAgent})
	s.run(s.vm1, write("[{ocf: test:level, check_level: 10}]")+"systemctl start vipd && vipd init")
	s.eventually(s.vm1, "grep -x '10 300' /run/levels")
	s.run(s.vm1, write("[{ocf: test:level, check_level: 20}]")+"vipd reload")
	s.eventually(s.vm1, "grep -x '20 300' /run/levels")
	s.run(s.vm1, "grep -x 'none 0' /run/levels && ! grep -x '[12]0 0' /run/levels && test $(grep -c start /run/levels) = 1")
}
