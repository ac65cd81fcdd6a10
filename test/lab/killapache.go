package lab

import (
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// KillApache sends SIGKILL to the httpd of [Host.InstallApache] and to its workers.
func (h *Host) KillApache() error {
	text, err := h.readFile("httpd.pid")
	if err != nil {
		return err
	}
	pid, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil || pid <= 1 {
		return fmt.Errorf("no httpd runs on %s: httpd.pid holds %q", h.Name, text)
	}
	if err := unix.Kill(-pid, unix.SIGKILL); err != nil { // httpd leads a process group
		return fmt.Errorf("kill httpd on %s: %w", h.Name, err)
	}
	return nil
}
