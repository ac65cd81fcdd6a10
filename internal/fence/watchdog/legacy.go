package watchdog

import (
	"os"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// This file supports ipmi_watchdog. A driver that predates the kernel's watchdog core has only /dev/watchdog, and no
// attributes in sysfs, so vipd cannot tell whether it is safe to use. ipmi_watchdog is the exception, since it shows
// its settings as parameters of the module.

const ipmiParameters = "/sys/module/ipmi_watchdog/parameters/"

// isLegacy reports whether such a driver has the device. The core then numbers its watchdogs from 1.
func (s *System) isLegacy(device string) bool {
	var node unix.Stat_t
	if unix.Stat(s.Root+device, &node) != nil || node.Rdev != unix.Mkdev(miscMajor, miscMinor) {
		return false
	}
	_, err := os.Stat(s.Root + "/sys/class/watchdog/watchdog0")
	return err != nil
}

// legacyFlaw returns why the driver is of no use, or nil.
func (s *System) legacyFlaw(device string) error {
	const remedy = ", in /etc/modprobe.d and in " + ipmiParameters
	switch action := s.read(ipmiParameters + "action"); {
	case action == "":
		return oldDriver(device)
	case !slices.Contains([]string{"reset", "power_cycle", "power_off"}, action):
		return hint.New("ipmi_watchdog has action="+action+", so the watchdog "+device+" would not reset this host",
			"set action=reset"+remedy)
	case s.read(ipmiParameters+"nowayout") != "N":
		return noWayOut(device, "set nowayout=0 for ipmi_watchdog"+remedy)
	}
	return nil
}

func oldDriver(device string) error {
	return hint.New("the watchdog "+device+" has an old driver, which does not say whether it can be stopped",
		"use another watchdog, such as softdog: after `modprobe softdog`, `ls /dev/watchdog?` lists it")
}

// ipmiFile is the open device of ipmi_watchdog, which has the magic close feature and does not announce it.
type ipmiFile struct{ file }

// SetTimeout makes sure that the driver is ipmi_watchdog, which only the open device can tell, and starts it.
func (f ipmiFile) SetTimeout(timeout time.Duration) (time.Duration, error) {
	var info unix.WatchdogInfo
	err := f.ioctl(unix.WDIOC_GETSUPPORT, unsafe.Pointer(&info)) //nolint:gosec // the type of the request
	if err != nil || unix.ByteSliceToString(info.Identity[:]) != ipmiIdentity {
		return 0, oldDriver(f.device) // it was loaded before ipmi_watchdog
	}
	actual, err := setTimeout(f.exchange, f.device, timeout)
	if err != nil {
		return 0, err
	}
	return actual, f.Feed() // only this starts it
}
