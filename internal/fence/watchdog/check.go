package watchdog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// This file decides whether a watchdog can be used for fencing. It must reset the host if vipd crashes, vipd must be
// able to stop it, and no other program may feed it.
//
// Opening a watchdog starts it, and one with the option nowayout can never be stopped. So the device is not opened, and
// everything is read from sysfs.

// Check implements [Kernel].
func (s *System) Check(device string) error {
	name, err := s.name(device)
	if err != nil {
		return err
	}
	if err := s.flaw(device, name); err != nil {
		return err
	}
	switch owner := readNote(s.notePath(name)).Instance; {
	case owner == s.Instance:
		return nil
	case owner != "":
		return otherInstance(device, owner)
	case s.attribute(name, "state") == "active":
		return s.inUse(device)
	}
	switch s.attribute(name, "identity") {
	case softdogIdentity:
		err = s.checkSoftdog(device, name)
	case itcoIdentity:
		err = s.checkITCO(device, name)
	}
	if err != nil {
		return err
	}
	if err := unix.Access(s.Root+device, unix.W_OK); err != nil {
		return denied(device, err)
	}
	return nil
}

// flaw returns why the device would not start and stop as vipd needs it to, or nil.
func (s *System) flaw(device, name string) error {
	if s.isLegacy(device) {
		return s.legacyFlaw(device)
	}
	options, unknown := strconv.ParseUint(s.attribute(name, "options"), 0, 32)
	switch nowayout := s.attribute(name, "nowayout"); {
	case nowayout == "":
		return hint.New("the kernel does not say whether the watchdog "+device+" can be stopped",
			"use a kernel with CONFIG_WATCHDOG_SYSFS")
	case nowayout != "0":
		return noWayOut(device, "load its module with nowayout=0, as in "+
			"`modprobe -r softdog && modprobe softdog nowayout=0`, and correct /etc/modprobe.d")
	case unknown == nil && options&unix.WDIOF_MAGICCLOSE == 0:
		return stopsAtClose(device)
	}
	return nil
}

// The numbers of /dev/watchdog, which is a second name for the first watchdog.
const (
	miscMajor = 10
	miscMinor = 130
)

// name returns the kernel's name for a device, such as watchdog0.
func (s *System) name(device string) (string, error) {
	var node unix.Stat_t
	if err := unix.Stat(s.Root+device, &node); errors.Is(err, fs.ErrNotExist) {
		return "", hint.New("the watchdog "+device+" does not exist",
			"give the machine a watchdog, or run `modprobe softdog` and add softdog to a file in /etc/modules-load.d; "+
				"if only the daemon misses it, its unit was started without access to it: run `systemctl restart vipd`")
	} else if err != nil {
		return "", denied(device, err)
	}
	major := unix.Major(node.Rdev)
	minor := unix.Minor(node.Rdev)
	target, _ := os.Readlink(fmt.Sprintf("%s/sys/dev/char/%d:%d", s.Root, major, minor))
	switch isDevice := node.Mode&unix.S_IFMT == unix.S_IFCHR; {
	case isDevice && major == miscMajor && minor == miscMinor:
		return "watchdog0", nil
	case isDevice && filepath.Base(filepath.Dir(target)) == "watchdog":
		return filepath.Base(target), nil
	}
	return "", hint.New(device+" is not a watchdog", "`ls /dev/watchdog*` lists them")
}

func denied(device string, err error) error {
	return hint.Add(fmt.Errorf("vipd cannot use the watchdog %s: %w", device, err),
		"vipd's user needs write access to it; if its driver was loaded after vipd had started, name /dev/watchdog or restart vipd with systemctl")
}

func noWayOut(device, remedy string) error {
	return hint.New("the watchdog "+device+" has nowayout, so every stop of the service would reset this host", remedy)
}

func stopsAtClose(device string) error {
	return hint.New("the watchdog "+device+" stops when vipd crashes", "use one with the magic close feature, such as softdog")
}

func otherInstance(device, socket string) error {
	return hint.New("the instance of vipd at "+socket+" has armed the watchdog "+device,
		"give each instance its own watchdog, or make the services groups of one instance")
}

// inUse explains a watchdog that another program has started. Only root outside the sandbox sees systemd's files.
func (s *System) inUse(device string) error {
	const remedy = "set RuntimeWatchdogSec=0 in /etc/systemd/system.conf and its drop-ins, and run `systemctl daemon-reexec`"
	files, _ := filepath.Glob(s.Root + "/proc/1/fd/*") // the pattern is valid
	for _, f := range files {
		if target, _ := os.Readlink(f); strings.HasPrefix(target, "/dev/watchdog") {
			return hint.New("systemd uses the watchdog "+device, remedy)
		}
	}
	return hint.New("another program uses the watchdog "+device, "stop that program, such as sbd, Patroni or watchdog; if it is systemd, "+remedy)
}
