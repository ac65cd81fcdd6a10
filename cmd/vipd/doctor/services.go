package doctor

import (
	"context"
	"fmt"
	"io/fs"
	"net/netip"
	"path"
	"regexp"
	"strings"
)

// services finds services that start at boot and listen on a VIP, which no host
// has at boot.
func services(_ context.Context, h *Host) ([]Finding, error) {
	units, _ := fs.Glob(h.files, "etc/systemd/system/*.wants/*.service") // the pattern is valid
	var found []Finding
	for _, unit := range units {
		name := strings.TrimSuffix(path.Base(unit), ".service")
		if strings.HasPrefix(name, "vipd") {
			continue
		}
		where, ip := h.listensOnFloating("etc/" + name)
		if where == "" {
			continue
		}
		version := "ipv4"
		if ip.Is6() {
			version = "ipv6"
		}
		if h.sysctl(version+"/ip_nonlocal_bind") == 1 {
			continue
		}
		found = append(found, Finding{
			What: fmt.Sprintf("%s starts at boot and listens on %s (%s), which only the holder has", name, ip, where),
			Why:  "the service does not start on a host that does not hold",
			Remedy: fmt.Sprintf("`systemctl disable %s`, if the notify script starts it; if it is to run on all hosts: sysctl -w net.%s.ip_nonlocal_bind=1, and the same in a file in /etc/sysctl.d",
				name, version),
		})
	}
	return found, nil
}

// listensOnFloating looks for a VIP in a service's listen directives. It
// returns the position, as file:line, and the VIP.
func (h *Host) listensOnFloating(folder string) (where string, ip netip.Addr) {
	const largest = 1 << 20 // bytes; a larger file is not configuration
	_ = fs.WalkDir(h.files, folder, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil //nolint:nilerr // most services have no such folder
		}
		if info, err := fs.Stat(h.files, name); err != nil || !info.Mode().IsRegular() || info.Size() > largest {
			return nil //nolint:nilerr // a link to nowhere
		}
		var line int
		if line, ip = h.lineWith(name, listens.MatchString); line > 0 {
			where = fmt.Sprintf("/%s:%d", name, line)
			return fs.SkipAll
		}
		return nil
	})
	return where, ip
}

// listens matches Listen (Apache), listen (nginx), bind (HAProxy, Redis), listen_addresses
// (PostgreSQL), ListenAddress (sshd) and the like.
var listens = regexp.MustCompile(`(?i)^\W*(listen|bind)`)
