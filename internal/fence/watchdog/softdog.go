package watchdog

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
)

// This file checks softdog, the kernel's software watchdog. Two of its module options make it do something other than
// reset the host at once, which would void the proof by watchdog. Neither is visible in sysfs, so they are read from
// the kernel's log.

// softdogOption is an option with which softdog does not reset its host in time.
type softdogOption struct {
	name, effect string
	logged       *regexp.Regexp // softdog shows its options only in the lines that it logs when it is loaded
	harmless     string         // the value there without the option
}

//nolint:gochecknoglobals // a table
var softdogOptions = []softdogOption{
	{"soft_noboot", "would not reset this host", regexp.MustCompile(`initialized\. soft_noboot=(-?\d+)`), "0"},
	// It begins an orderly restart, during which the service runs on and the kernel stops softdog.
	{"soft_reboot_cmd", "may act too late", regexp.MustCompile(`soft_reboot_cmd=(.*) soft_active`), "<not set>"},
}

// softdogs remembers the answer for each time that the module was loaded, by the inode of its directory in sysfs.
var softdogs sync.Map //nolint:gochecknoglobals // a cache of facts about the kernel

// checkSoftdog refuses a softdog that has one of [softdogOptions].
func (s *System) checkSoftdog(device, name string) error {
	var dir unix.Stat_t
	_ = unix.Stat(s.Root+"/sys/class/watchdog/"+name, &dir) // it has just been read
	known, _ := softdogs.Load(dir.Ino)
	i, ok := known.(int)
	if !ok || s.Root != "" {
		i = s.findSoftdogOption()
		softdogs.Store(dir.Ino, i)
	}
	if i < 0 {
		return nil
	}
	o := softdogOptions[i]
	return hint.New("softdog was loaded with "+o.name+", so the watchdog "+device+" "+o.effect,
		"remove that option from /etc/modprobe.d and the kernel's command line, "+
			"and run `modprobe -r softdog && modprobe softdog`")
}

// findSoftdogOption returns an index in [softdogOptions], or -1. The daemon's sandbox hides the kernel's log, but not
// the journal. If both have lost the lines, the settings for the module count.
//
//nolint:contextcheck,nolintlint // silences the callers: CheckHost has no context, so this has a timeout
func (s *System) findSoftdogOption() int {
	log := s.kernelLog()
	if !softdogOptions[0].logged.MatchString(log) && s.Root == "" {
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		journal, _ := program.Output(ctx, "/bin/journalctl", "--quiet", "--dmesg", "--output=cat", // it may be missing
			"--grep=soft_noboot|soft_reboot_cmd")
		log = journal + log
	}
	return slices.IndexFunc(softdogOptions, func(o softdogOption) bool {
		if value, found := lastMatch(o.logged, log); found {
			return value != o.harmless
		}
		// The syntax of the kernel's command line, and of modprobe.d(5).
		const prefix = `(?m)(?:\bsoftdog\.|^\s*options\s+softdog\s.*?\b)`
		setting := prefix + strings.ReplaceAll(o.name, "_", "[_-]") + `=(\S*)`
		value, found := lastMatch(regexp.MustCompile(setting), s.moduleSettings())
		return found && value != o.harmless
	})
}

func lastMatch(pattern *regexp.Regexp, text string) (value string, found bool) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		value = match[1]
		found = true
	}
	return value, found
}

// kernelLog returns what is left in the kernel's buffer; nothing without the permission.
func (s *System) kernelLog() string {
	fd, err := unix.Open(s.Root+"/dev/kmsg", unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer unix.Close(fd)
	var log strings.Builder
	record := make([]byte, 8<<10)
	for {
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
