package lab

import (
	"fmt"

	"github.com/vipd/vipd/deploy"
)

// httpdAsService is a systemctl(1) for the httpd of a host. Its start returns when the httpd serves
// the page at the fixed address.
const httpdAsService = `#!/bin/bash
page() { exec 3<>/dev/tcp/%[2]s/80 && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && cat <&3; }
case $1 in
start)
	until (page) 2>/dev/null | grep -qx %[3]s; do
		%[1]s/start-httpd
		sleep 0.01
	done ;;
stop) ! read -r pid 2>/dev/null <%[1]s/httpd.pid || kill "$pid" ;;
esac
`

// asShipped calls a shipped script, which finds the systemctl above. The addresses are set here
// because keepalived does not name them.
const asShipped = `#!/bin/sh
echo "$(date +%%s.%%N) $*" >>%[1]s/%[3]s.log
PATH=%[1]s:$PATH VIPD_ADDRESSES=%[2]s exec %[1]s/%[3]s-gently.sh "$@"
`

// InstallGentleApache is InstallApache with the shipped scripts for moves without a failed request.
// The notify script lets open connections end, and the prepare script starts httpd before the
// address arrives.
func (h *Host) InstallGentleApache() (notify, prepare string, err error) {
	if _, err = h.InstallApache(); err != nil {
		return "", "", err
	}
	for name, text := range map[string]string{
		"systemctl":         fmt.Sprintf(httpdAsService, h.Dir, h.Address, h.Name),
		"notify-gently.sh":  deploy.NotifyGently,
		"prepare-gently.sh": deploy.PrepareGently,
	} {
		if _, err = h.WriteFile(name, text, 0o755); err != nil {
			return "", "", err
		}
	}
	if notify, err = h.WriteFile("notify.sh", fmt.Sprintf(asShipped, h.Dir, h.lab.Floating, "notify"), 0o755); err != nil {
		return "", "", err
	}
	prepare, err = h.WriteFile("prepare.sh", fmt.Sprintf(asShipped, h.Dir, h.lab.Floating, "prepare"), 0o755)
	return notify, prepare, err
}
