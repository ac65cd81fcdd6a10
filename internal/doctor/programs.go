package doctor

import (
	"context"
	"fmt"
	"io/fs"
	"regexp"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
)

// networkFiles are patterns for the files in which the network of a host is configured.
func networkFiles() []string {
	return []string{
		"etc/network/interfaces", "etc/network/interfaces.d/*", // ifupdown
		"etc/netplan/*.yaml",
		"etc/systemd/network/*.network",
		"etc/NetworkManager/system-connections/*",
		"etc/sysconfig/network-scripts/ifcfg-*", "etc/sysconfig/network/ifcfg-*", // Red Hat, SUSE
	}
}

// otherPrograms finds programs that add a VIP to this host, now or at the next
// boot. The check "kernel" finds VIPs that are already present.
func otherPrograms(_ context.Context, h *Host) ([]Finding, error) {
	var found []Finding
	for _, pattern := range networkFiles() {
		names, _ := fs.Glob(h.files, pattern) // the patterns are valid
		for _, name := range names {
			if line, ip := h.facts().LineWith(name, givesAddress); line > 0 {
				found = append(found, Finding{
					What:   fmt.Sprintf("/%s:%d gives %s to this host", name, line, ip),
					Why:    "only vipd may do that: the host would have the address also while another host holds it",
					Remedy: "remove the VIP from that file and from the interface: `ip address show` says where it is",
				})
			}
		}
	}
	if h.hasKeepalived {
		d := diag.KeepalivedRuns(h.cfg.Node.Name)
		d.Hint = h.cutoverRemedy()
		found = append(found, findingOf(d, "the host may have the address also while another host holds it"))
	}
	if h.runs("google_guest_agent") && len(h.cfg.Floating()) > 0 && !noForwarding.MatchString(h.read("etc/default/instance_configs.cfg")) {
		found = append(found, Finding{
			What: "google-guest-agent adds a local route for each address that a load balancer forwards to this host",
			Why:  "while another host holds, the programs on this host reach this host at the VIP instead of the holder",
			Remedy: "write `ip_forwarding = false` under [NetworkInterfaces] in /etc/default/instance_configs.cfg, then `systemctl restart google-guest-agent`" +
				" and remove the route: `ip route show table local proto 66`",
		})
	}
	return found, nil
}

// cutoverRemedy is the only safe advice for a host with keepalived. On its master, a stop of keepalived would cause a
// failover, and a start of vipd would block the VIP.
func (h *Host) cutoverRemedy() string {
	return "`" + config.Command("vipd cutover", h.cfg.File) + "` replaces keepalived without a failover; " +
		"see \"Cut over\" in /usr/share/doc/vipd/docs/keepalived.md"
}

// givesAddress reports whether a line may assign an address to an interface. A
// line about a route does not.
func givesAddress(line string) bool { return !aboutRoutes.MatchString(line) }

var (
	aboutRoutes  = regexp.MustCompile(`(?i)\b(from|to|via|gateway\d?|routes?\d?|dns)\b`)
	noForwarding = regexp.MustCompile(`(?m)^\s*ip_forwarding\s*=\s*false`)
)
