package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// unitCapabilities is the CapabilityBoundingSet of deploy/vipd.service, as setpriv(1) writes it.
const unitCapabilities = "-all,+net_admin,+net_raw,+bpf,+net_bind_service"

// confined returns a command line that runs a program with these capabilities and no new
// privileges, as systemd does. The program keeps the process ID.
func confined(capabilities string, args ...string) []string {
	return append([]string{"setpriv", "--no-new-privs", "--bounding-set", capabilities, "--"}, args...)
}

// withPins returns a command line that runs a program with the host's own /sys/fs/bpf/vipd. The program keeps the process ID.
func (h *Host) withPins(args []string) ([]string, error) {
	own := filepath.Join(h.Dir, "bpf")
	if os.Mkdir(own, 0o700) == nil { // the reaper unmounts it
		if err := errors.Join(unix.Mount("vipdlab", own, "bpf", 0, ""), os.Mkdir(filepath.Join(own, "vipd"), 0o700)); err != nil {
			return nil, fmt.Errorf("mount a BPF file system on %s: %w", h.Name, err)
		}
	}
	return append([]string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /sys/fs/bpf && exec "$@"`, own}, args...), nil
}

// httpdManager starts httpd on request. Hooks inherit vipd's capabilities, with which httpd can't
// change its user; on a real host they ask systemd. A request is the path of a pipe, to which the
// manager writes the exit status.
const httpdManager = `[[ -p start-httpd.fifo ]] || mkfifo start-httpd.fifo
exec 3<>start-httpd.fifo
while read -r answer <&3; do
	apache2 -f "$PWD/httpd.conf" -k start 3<&-
	echo $? 1<>"$answer"
done
`

// startHTTPD is the client of httpdManager.
const startHTTPD = `#!/bin/bash
until [[ -p %[1]s ]]; do sleep 0.01; done
exec 3<> <(:)
echo /proc/$$/fd/3 >%[1]s
read -r status <&3
exit "$status"
`

// manageHTTPD installs the script start-httpd in the host's directory, and runs its manager.
func (h *Host) manageHTTPD() error {
	if _, err := h.WriteFile("start-httpd", fmt.Sprintf(startHTTPD, filepath.Join(h.Dir, "start-httpd.fifo")), 0o755); err != nil {
		return err
	}
	_, err := h.StartService(Service{Name: "httpd-manager", Start: []string{"bash", "-c", httpdManager}, Restart: true})
	return err
}
