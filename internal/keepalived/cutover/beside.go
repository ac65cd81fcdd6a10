package cutover

import (
	"net/netip"
	"os"
	"path/filepath"
	"slices"
)

// Manages reports whether a keepalived on this host speaks VRRP for one of the VIPs. Where keepalived's configuration
// cannot tell, isBound decides, which reports whether another program than vipd has bound a VIP.
//
// Unlike [Find], Manages works in the daemon's sandbox, which hides the executable, the directories and the sockets of
// keepalived's processes.
func Manages(vips []netip.Addr, isBound func() bool) bool {
	// The daemon calls Manages for as long as it runs, so the cheap test of the sockets precedes the search of /proc.
	if len(vips) == 0 || !SpeaksVRRP() {
		return false
	}
	return slices.ContainsFunc(runningConfs(), func(conf Conf) bool {
		switch {
		case overlap(conf.VIPs(), vips):
			return true
		// A file that computes VIPs has instances too, so this case precedes the next, which trusts the listed VIPs.
		case conf.computesVIPs():
			return conf.Names(vips) || isBound()
		case conf.HasVRRP():
			return false
		}
		return isBound() // the file is out of reach, as in a container, or has changed since keepalived read it
	})
}

// runningConfs returns the configuration of each keepalived in this network namespace; "" if it cannot be read.
func runningConfs() (all []Conf) {
	pids, _ := processIDs() // without /proc, SpeaksVRRP finds nothing either
	for _, pid := range pids {
		p := process{pid: pid}
		command := p.arguments()
		// Each namespace has its own files in net, and unlike ns/net they need no privilege.
		if !programName.MatchString(filepath.Base(command[0])) || !p.shares("net/dev") {
			continue
		}
		root := p.path("root")
		if _, err := os.Stat(root); err != nil {
			root = "/"
		}
		conf, _ := ReadConf(root, fileOf(command, p.startDirectory()))
		all = append(all, conf)
	}
	return all
}
