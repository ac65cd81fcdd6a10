package lab

import (
	"fmt"
	"path/filepath"
)

// unitCapabilities is the CapabilityBoundingSet of deploy/vipd.service, as setpriv(1) writes it.
const unitCapabilities = "-all,+net_admin,+net_raw,+bpf,+net_bind_service"

// confined returns a command line that runs a program with these capabilities and no new
// privileges, as systemd does. The program keeps the process ID.
func confined(capabilities string, args ...string) []string {
	return append([]string{"setpriv", "--no-new-privs", "--bounding-set", capabilities, "--"}, args...)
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
