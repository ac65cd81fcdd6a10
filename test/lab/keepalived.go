package lab

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// KeepalivedConfig has the settings that users of keepalived choose.
type KeepalivedConfig struct {
	Priority     int           // 1 … 255; usually 101 for the first host, 100 for the second, 99 for the third
	AdvertInt    time.Duration // 0 means keepalived's default, 1 s; fractions need VRRP version 3
	Notify       string        // path of the notify script, "" for none
	Check        string        // path of the check script, run each second with rise 2; "" for none
	Fall         int           // failures of the check in a row that count; 0 means 2
	TrackFile    string        // path of a file with a number; unless that is 0, the host is in the state FAULT; "" for none
	PreemptDelay time.Duration // how long a host that has started leaves the address with one of lower priority; whole seconds
	Groups       int           // how many instances there are in place of that for the floating address, see GroupAddress
	Launcher     []string      // starts the daemon's command line, see [Cgroup.Launcher]
}

// detectionTenths is how many tenths of an advertisement interval a backup with priority 100 waits before it takes over
// (RFC 9568 §6.1).
const detectionTenths = 36

// KeepalivedDetection returns the detection time that an advertisement interval gives.
func KeepalivedDetection(advertInt time.Duration) time.Duration {
	return advertInt * detectionTenths / 10
}

// KeepalivedAdvertInt returns the advertisement interval that comes nearest to a detection time. VRRP counts in centiseconds.
func KeepalivedAdvertInt(detect time.Duration) time.Duration {
	return (detect * 10 / detectionTenths).Round(10 * time.Millisecond)
}

// Priority returns the priority of the host at an index, of up to three. With adjacent priorities, both of keepalived's
// backups would take over at once.
func Priority(index int) int { return 150 - 50*index }

// StartKeepalived starts keepalived with one instance for the floating address, or for each group, and all
// other hosts as unicast peers. As with Debian's unit, a dead keepalived is not restarted.
func (h *Host) StartKeepalived(cfg KeepalivedConfig) (*Daemon, error) {
	return h.runKeepalived(h.keepalivedConf(cfg), cfg.Launcher...)
}

// runKeepalived starts keepalived with a configuration file.
func (h *Host) runKeepalived(text string, launcher ...string) (*Daemon, error) {
	if err := need("keepalived", "keepalived"); err != nil {
		return nil, err
	}
	conf, err := h.WriteFile("keepalived.conf", text, 0o644)
	if err != nil {
		return nil, err
	}
	// Until a killed keepalived is reaped, a new keepalived takes its pid files for those of a
	// running process. Without a syslog daemon, each message for syslog would wait for the machine's console.
	pid, vrrp := h.Dir+"/keepalived.pid", h.Dir+"/keepalived.vrrp.pid"
	return h.StartService(Service{
		Name: "keepalived",
		Start: slices.Concat(launcher, []string{"/bin/sh", "-c", `rm -f "$1" "$2"; exec keepalived --dont-fork --no-syslog --log-console --log-detail --vrrp ` +
			`--pid "$1" --vrrp_pid "$2" --use-file "$3"`, "keepalived", pid, vrrp, conf}),
	})
}

// keepalivedConf returns the configuration file (keepalived.conf(5)).
func (h *Host) keepalivedConf(cfg KeepalivedConfig) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("global_defs {\n router_id %s\n script_user root", h.Name)
	if cfg.AdvertInt%time.Second != 0 {
		line(" vrrp_version 3")
	}
	line("}")
	if cfg.Check != "" {
		line("vrrp_script appsvc {\n script %q\n interval 1\n fall %d\n rise 2\n}", cfg.Check, cmp.Or(cfg.Fall, 2))
	}
	if cfg.TrackFile != "" {
		line("track_file maintenance {\n file %q\n}", cfg.TrackFile)
	}
	if cfg.Groups == 0 {
		b.WriteString(h.keepalivedInstance(cfg, "vipd", firstRouterID, h.lab.Floating))
	}
	for i := range cfg.Groups {
		b.WriteString(h.keepalivedInstance(cfg, fmt.Sprintf("g%d", i+1), firstRouterID+i, GroupAddress(i)))
	}
	return b.String()
}

// firstRouterID is the virtual router ID of the first instance.
const firstRouterID = 51

// keepalivedInstance returns the block of one instance.
func (h *Host) keepalivedInstance(cfg KeepalivedConfig, name string, routerID int, vip netip.Addr) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("vrrp_instance %s {\n interface eth0\n virtual_router_id %d\n priority %d", name, routerID, cfg.Priority)
	if cfg.PreemptDelay > 0 {
		line(" state BACKUP\n preempt_delay %.0f", cfg.PreemptDelay.Seconds())
	} else {
		line(" state %s", map[bool]string{true: "MASTER", false: "BACKUP"}[h == h.lab.Hosts[0]])
	}
	if cfg.AdvertInt > 0 {
		line(" advert_int %s", strconv.FormatFloat(cfg.AdvertInt.Seconds(), 'f', -1, 32))
	}
	line(" unicast_src_ip %s\n unicast_peer {", h.Address)
	for _, peer := range h.lab.Others(h) {
		line("  %s", peer.Address)
	}
	line(" }\n virtual_ipaddress {\n  %s\n }", vip)
	if cfg.Check != "" {
		line(" track_script {\n  appsvc\n }")
	}
	if cfg.TrackFile != "" {
		line(" track_file {\n  maintenance weight 0\n }")
	}
	if cfg.Notify != "" {
		line(" notify %q", cfg.Notify)
	}
	line("}")
	return b.String()
}
