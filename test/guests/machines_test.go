//go:build kernels

package guests

import "time"

// machine is the make of a guest.
type machine struct {
	dog         string
	hardware    string // arguments for QEMU
	modules     string // with commas between them
	options     string // for the kernel's command line
	manager     string // systemd, or empty for a loop in init
	settings    string // the directory with the file timeout
	armed       string // a command that succeeds while the watchdog runs
	resetsAfter time.Duration
}

const (
	attributes = "/sys/class/watchdog/watchdog0"
	active     = "grep -qx active " + attributes + "/state"
	note       = "/run/vipd/watchdog0.armed"
	// resettingQ35 is the default of QEMU's machine types from 8.0 on, for a QEMU that may be older.
	resettingQ35 = "-machine q35 -global ICH9-LPC.noreboot=false -smbios type=1,version=pc-q35-8.0"
)

var (
	softdog  = machine{dog: "softdog", modules: "softdog", settings: attributes, armed: active, resetsAfter: timeout}
	i6300esb = machine{
		dog: "i6300esb", hardware: "-device i6300esb", modules: "i6300esb",
		settings: attributes, armed: active, resetsAfter: timeout,
	}
	itco = machine{
		dog: "iTCO", hardware: resettingQ35, modules: "lpc_ich,iTCO_wdt",
		settings: attributes, armed: active, resetsAfter: 2 * timeout,
	}
	// ipmi is set up as hpwdt is by default: it panics 9 s before its timeout.
	ipmi = machine{
		dog: "IPMI", hardware: "-device ipmi-bmc-sim,id=bmc -device isa-ipmi-kcs,bmc=bmc",
		modules:  "ipmi_si,ipmi_watchdog",
		options:  "ipmi_watchdog.pretimeout=9 ipmi_watchdog.preaction=pre_int ipmi_watchdog.preop=preop_panic",
		settings: "/sys/module/ipmi_watchdog/parameters", armed: "test -e " + note, resetsAfter: timeout,
	}
)
