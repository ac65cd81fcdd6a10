package watchdog

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/program"
)

const softdogIdentity = "Software Watchdog"

var (
	// softdog shows its options only in the line that it logs when it is loaded.
	softdogLine = regexp.MustCompile(`initialized\. soft_noboot=(-?\d+)`)
	// softdogOption matches the kernel's command line and modprobe.d(5).
	softdogOption = regexp.MustCompile(`(?m)(?:\bsoftdog\.|^\s*options\s+softdog\s.*?\b)soft[_-]noboot=(-?\d+)`)
)

// softdogs remembers the answer for each time that the module was loaded, by the inode of its directory in sysfs.
var softdogs sync.Map //nolint:gochecknoglobals // a cache of facts about the kernel

// softdogOnlyLogs reports whether softdog runs with soft_noboot. The daemon's sandbox hides the kernel's log, but not the
// journal. If both have lost the line, the settings for the module count.
//
//nolint:contextcheck,nolintlint // silences the callers: CheckHost has no context, so this has a timeout
func (s *System) softdogOnlyLogs(name string) bool {
	var dir unix.Stat_t
	_ = unix.Stat(s.Root+"/sys/class/watchdog/"+name, &dir) // it has just been read
	if known, ok := softdogs.Load(dir.Ino); ok && s.Root == "" {
		return known == true
	}
	value := lastMatch(softdogLine, s.kernelLog())
	if value == "" && s.Root == "" {
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		journal, _ := program.Output(ctx, "/bin/journalctl", "--quiet", "--dmesg", "--output=cat", "--grep=soft_noboot") // it may be missing
		value = lastMatch(softdogLine, journal)
	}
	if value == "" {
		value = lastMatch(softdogOption, s.moduleSettings())
	}
	onlyLogs := value != "" && value != "0"
	softdogs.Store(dir.Ino, onlyLogs)
	return onlyLogs
}

func lastMatch(pattern *regexp.Regexp, text string) (value string) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		value = match[1]
	}
	return value
}

// kernelLog returns what is left in the kernel's buffer; nothing without the permission.
func (s *System) kernelLog() string {
	fd, err := unix.Open(s.Root+"/dev/kmsg", unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer unix.Close(fd)
	var log strings.Builder
	for record := make([]byte, 8<<10); ; {
		n, err := unix.Read(fd, record)
		if err != nil || n == 0 {
			return log.String()
		}
		log.Write(record[:n])
	}
}

// moduleSettings returns the files that give options to a module, the one with the last word at the end.
func (s *System) moduleSettings() string {
	var all strings.Builder
	for _, pattern := range []string{"/usr/lib/modprobe.d/*.conf", "/run/modprobe.d/*.conf", "/etc/modprobe.d/*.conf", "/proc/cmdline"} {
		paths, _ := filepath.Glob(s.Root + pattern) // the patterns are valid
		for _, path := range paths {
			text, _ := os.ReadFile(path) // modprobe skips such a file too
			all.WriteString(string(text) + "\n")
		}
	}
	return all.String()
}
