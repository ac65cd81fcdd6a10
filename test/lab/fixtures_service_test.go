//go:build upgrade && record

package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/vipd/vipd/test/compat"
)

// recordsServices reports whether the edition stores dirty records and service modes.
func (e edition) recordsServices() bool {
	return !slices.Contains(compat.Releases(), e.version) || slices.Contains(compat.ServiceReleases(), e.version)
}

// mockWatchdog is the device of [withMockWatchdog].
const mockWatchdog = "/dev/zero"

// serviceKeys gives the group db a watchdog, and web a hook whose stop fails while the file stuck exists.
func serviceKeys(stuck string) map[string]string {
	return map[string]string{
		"db": fmt.Sprintf(", hooks: {notify: /bin/true}, fencing: {watchdog: %s, watchdog_timeout: %s}",
			mockWatchdog, compat.WatchdogTimeout),
		"web": `, hooks: {notify: [/bin/sh, -c, '[ $2 = MASTER -o ! -e ` + stuck + ` ]']}`,
	}
}

// withMockWatchdog wraps the program, so that it takes [mockWatchdog] for a watchdog: sysfs says so in its mount
// namespace, and strace answers each ioctl with 256. That is both WDIOF_MAGICCLOSE and [compat.WatchdogTimeout].
func withMockWatchdog(t *testing.T, e edition) edition {
	t.Helper()
	dir := t.TempDir()
	script := filepath.Join(dir, "vipd")
	text := fmt.Sprintf(`#!/bin/sh
exec unshare --mount sh -ec '
for dir in /run /sys/dev/char /sys/class/watchdog; do mount -t tmpfs vipdlab $dir; done
mkdir /sys/class/watchdog/watchdog0
echo 0 >/sys/class/watchdog/watchdog0/nowayout
ln -s ../../class/watchdog/watchdog0 /sys/dev/char/1:5
case " $* " in *" run "*) ;; *) exec %[1]s "$@" ;; esac
exec strace -D -f --seccomp-bpf -o /dev/null -P %[2]s -e trace=ioctl \
	-e inject=ioctl:retval=0:poke_exit=@arg3=00010000 %[1]s "$@"' vipd "$@"
`, e.path, mockWatchdog)
	if err := os.WriteFile(script, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	e.path = script
	return e
}

// setServiceModes makes the last host unmanaged in the group db, and stops the service of web, which fails.
func (m *mixed) setServiceModes(t *testing.T, stuck string) {
	t.Helper()
	first, last := m.Hosts[0], m.Hosts[len(m.Hosts)-1]
	m.types(t, last, 0, m.in("db", "service", "unmanage")...)
	if err := os.WriteFile(stuck, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	m.types(t, first, 1, m.in("web", "service", "stop")...)
}
