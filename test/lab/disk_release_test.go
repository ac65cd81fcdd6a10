//go:build integration

package lab

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// filesystemAgent looks only at its own mount table, as the real one does.
const filesystemAgent = `#!/bin/sh
case $1 in
meta-data) echo '<resource-agent><parameters><parameter name="device"/><parameter name="directory"/></parameters>
<actions><action name="monitor" timeout="20s" interval="1s"/></actions></resource-agent>' ;;
start) mkdir -p $OCF_RESKEY_directory && mount $OCF_RESKEY_device $OCF_RESKEY_directory ;;
stop) ! mountpoint -q $OCF_RESKEY_directory || umount $OCF_RESKEY_directory ;;
monitor) mountpoint -q $OCF_RESKEY_directory || exit 7 ;;
esac
`

func TestDiskIsReleasedOnlyWhenTheKernelSaysSo(t *testing.T) {
	t.Parallel()
	const (
		system = "etc/systemd/system/"
		mounts = "[{unit: srv-a.mount, allow_unfenced: true}, {unit: srv-b.mount, allow_unfenced: true}]"
		agent  = "ocf: test:Filesystem, allow_unfenced: true, params: {device: /dev/shared, directory: /srv/"
		agents = "[{name: a, " + agent + "a}}, {name: b, " + agent + "b}}]"
		job    = "sh -c 'cd /srv/a; touch /run/busy; exec sleep infinity'"
	)
	for name, test := range map[string]struct{ services, job, dropIn string }{
		"a lazy unmount":            {mounts, job, ""},
		"a container":               {mounts, "unshare --mount " + job, ""},
		"a container, and an agent": {agents, "unshare --mount " + job, ""},
		"without root":              {mounts, job, testkit.Read(t, examples+"unprivileged.conf")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, write := loneHost(t, map[string]string{
				system + "srv-a.mount":                   "[Mount]\nWhat=/dev/shared\nWhere=/srv/a\nLazyUnmount=yes\n",
				system + "srv-b.mount":                   "[Mount]\nWhat=/dev/shared\nWhere=/srv/b\n",
				"usr/lib/ocf/resource.d/test/Filesystem": filesystemAgent,
				dropIns + "b.conf":                       test.dropIn,
				"etc/polkit-1/rules.d/50-vipd.rules": strings.ReplaceAll(testkit.Read(t, examples+"50-vipd.rules"),
					`["apache2.service"]`, `["srv-a.mount", "srv-b.mount"]`),
			})
			disk, err := s.NewSharedDisk(16)
			if err != nil {
				t.Fatal(err)
			}
			number, err := disk.Number(s.vm1.Host)
			if err != nil {
				t.Fatal(err)
			}
			s.run(s.vm1, "mount --make-rshared / && mknod -m 600 /dev/shared b "+strings.ReplaceAll(number, ":", " ")+" && mkfs.ext4 -q /dev/shared")
			s.run(s.vm1, write(test.services)+"systemctl start vipd && vipd init")
			s.eventually(s.vm1, "mountpoint /srv/b")
			s.run(s.vm1, "vipd service stop && vipd service start") // the first mount does not fail the stop of the second
			s.eventually(s.vm1, "mountpoint /srv/b")

			s.run(s.vm1, "systemd-run --unit job "+test.job)
			s.eventually(s.vm1, "test -e /run/busy")
			s.run(s.vm1, "! vipd service stop && ! mountpoint /srv/a")
			const reported = "vipd status | tr -s ' \n' ' ' | grep '/dev/shared is still in use'"
			s.eventually(s.vm1, reported)
			s.run(s.vm1, "systemctl restart vipd")
			s.eventually(s.vm1, reported)
			s.run(s.vm1, "systemctl stop job")
			s.eventually(s.vm1, "vipd service stop")
		})
	}
}
