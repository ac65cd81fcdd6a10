//go:build kernels

package kernels

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/vipd/vipd/test/lab"
)

// machine is a host on which a recipe's commands can be typed as they are printed. It has its own name, processes,
// /etc, /run and /var/lib.
type machine struct {
	*lab.Host
	init *lab.Daemon // unshare, the parent of process 1
}

// bootScript is process 1 of a machine, in the host's directory. It makes the directories that packages would bring.
const bootScript = `cp -a /etc etc
mkdir -p etc/{keepalived,sysctl.d,vipd} run/vipd var/lib
install -d -m 700 var/lib/vipd
for directory in etc run; do mount --bind $directory /$directory; done
mkdir -p /var/lib
mount --bind var/lib /var/lib
hostname "$0"
touch booted
while :; do sleep 3600; done`

// standIns replace the two programs of the recipe that the guest lacks. They fail for any other command.
// vipd gets the capabilities of its unit.
const standIns = `apt() { [ "$*" = 'install keepalived' ]; }
systemctl() {
	case "$*" in
	'restart keepalived' | 'start keepalived')
		keepalived --dont-fork --log-console --no-syslog >>"$log" 2>&1 &
		until [ -s /run/keepalived.pid ]; do sleep 0.5; done ;;
	'stop keepalived')
		kill "$(cat /run/keepalived.pid)"
		while [ -e /run/keepalived.pid ]; do sleep 0.5; done ;;
	'enable --now vipd')
		setpriv --no-new-privs --bounding-set -all,+net_admin,+net_raw,+bpf,+net_bind_service vipd run >>"$log" 2>&1 &
		until [ -S /run/vipd/vipd.sock ]; do sleep 0.5; done ;;
	*) return 1 ;;
	esac
}
`

func (c *cluster) boot(h *lab.Host) machine {
	first, err := h.StartService(lab.Service{Name: "boot", Start: []string{
		"unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc",
		"sh", "-ec", bootScript, h.Name,
	}})
	c.must(err)
	c.daemons[h] = first // a failed test shows its log
	c.eventually(h.Name+" boots", func() error {
		_, err := os.Stat(filepath.Join(h.Dir, "booted"))
		return err
	})
	return machine{h, first}
}

// enter types lines that must all succeed, and returns what appears on the screen.
func (m machine) enter(ctx context.Context, lines string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	namespaces := fmt.Sprintf("/proc/%d/ns/", m.init.PID())
	r, err := m.Exec(ctx, "nsenter",
		"--mount="+namespaces+"mnt", "--uts="+namespaces+"uts", "--pid="+namespaces+"pid_for_children",
		"sh", "-ec", "exec 2>&1; log="+m.init.LogFile()+"\n"+standIns+lines)
	if err == nil && r.Code != 0 {
		err = fmt.Errorf("%s# %s\n%s%sexit code %d", m.Name, lines, r.Stdout, r.Stderr, r.Code)
	}
	return lab.WithoutWaits(r.Stdout), err
}
