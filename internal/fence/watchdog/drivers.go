package watchdog

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// This file has what is known about particular watchdog drivers. A successor starts the service once the recorded
// timeout has passed, so a driver that resets later than it says, or not at all, would put the service on two hosts.

// The names that drivers give themselves.
const (
	softdogIdentity = "Software Watchdog"
	itcoIdentity    = "iTCO_wdt"
	ipmiIdentity    = "IPMI"
)

// latestReset returns how long after a feed a driver with this timeout has reset the host. Much hardware counts down
// twice, and no driver says so: iTCO from version 2 on, wdat_wdt where it stands for that, sbsa_gwdt with action=1. So
// only drivers whose source shows a single countdown are taken at their word.
func latestReset(identity string, timeout time.Duration) time.Duration {
	punctual := []string{
		softdogIdentity, ipmiIdentity, "i6300ESB timer", "SP5100 TCO timer", "HPE iLO2+ HW Watchdog Timer", "xen_wdt",
	}
	if slices.Contains(punctual, identity) {
		return timeout
	}
	return 2 * timeout
}

// LatestReset returns what this host would record as its timeout, unless the driver rounds. It opens nothing.
func (s *System) LatestReset(settings Settings) time.Duration {
	if name, err := s.name(settings.Device); err == nil {
		if identity := s.attribute(name, "identity"); identity != "" {
			return latestReset(identity, settings.Timeout)
		}
	}
	return settings.Timeout
}

// checkITCO refuses the iTCO of QEMU's q35 unless the machine type is 8.0 or later. In earlier ones it resets nothing
// by default, and the guest cannot see whether that was changed.
func (s *System) checkITCO(device, name string) error {
	const qemu = "0x1af4"
	if s.attribute(name, "device/../subsystem_vendor") != qemu {
		return nil
	}
	machine := s.read("/sys/class/dmi/id/product_version")
	var major int
	if _, err := fmt.Sscanf(machine, "pc-q35-%d.", &major); err == nil && major >= 8 {
		return nil
	}
	return hint.New(fmt.Sprintf("the watchdog %s is QEMU's iTCO, which may not reset the machine %q", device, machine),
		"use the machine type pc-q35-8.0 or later; or add an i6300esb or load softdog, and name that device, "+
			"as listed by `grep . /sys/class/watchdog/*/identity`")
}

// attribute returns a sysfs attribute of the watchdog with that kernel name, or "".
func (s *System) attribute(name, key string) string {
	return s.read("/sys/class/watchdog/" + name + "/" + key)
}

// read returns the value in a file of sysfs, or "" if the kernel lacks it.
func (s *System) read(path string) string {
	text, _ := os.ReadFile(s.Root + path)
	return strings.TrimSpace(string(text))
}
