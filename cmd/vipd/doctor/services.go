package doctor

import (
	"context"
	"fmt"
	"io/fs"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hint"
)

// services finds services that listen on a VIP, and that are started or tested on hosts without it.
func services(ctx context.Context, h *Host) ([]Finding, error) {
	units, _ := fs.Glob(h.files, "etc/systemd/system/*.wants/*.service") // the pattern is valid
	var found []Finding
	for _, unit := range units {
		name := strings.TrimSuffix(path.Base(unit), ".service")
		if strings.HasPrefix(name, "vipd") {
			continue
		}
		if where, ip := h.needsVIP(name); where != "" {
			found = append(found, Finding{
				What: fmt.Sprintf("%s starts at boot and listens on %s (%s), which only the holder has", name, ip, where),
				Why:  "the service does not start on a host that does not hold",
				Remedy: fmt.Sprintf("`systemctl disable %s`, and let vipd start it with `services` or a notify script; if it is to run on all hosts: %s",
					hint.Quote(name), allowNonlocalBind(ip)),
			})
		}
	}
	if check := h.checkThatTestsNginx(); check != "" {
		if where, ip := h.needsVIP("nginx"); where != "" {
			found = append(found, Finding{
				What:   fmt.Sprintf("the check %s runs `nginx -t`, which binds %s (%s), and only the holder has that", check, ip, where),
				Why:    "the check fails on every standby, so none can take over",
				Remedy: allowNonlocalBind(ip) + "; or remove the check",
			})
		}
	}
	for _, group := range h.cfg.All() {
		found = slices.Concat(found, h.hookedUnits(group), h.unreachedUnits(ctx, group))
	}
	return found, nil
}

// needsVIP returns where a service is configured to listen on a VIP, unless this host may bind addresses that it lacks.
func (h *Host) needsVIP(service string) (where string, ip netip.Addr) {
	where, ip = h.listensOnFloating("etc/" + service)
	if where == "" || h.sysctl(family(ip)+"/ip_nonlocal_bind") == 1 {
		return "", netip.Addr{}
	}
	return where, ip
}

func allowNonlocalBind(ip netip.Addr) string {
	return fmt.Sprintf("`sysctl -w net.%s.ip_nonlocal_bind=1`, and the same in a file in /etc/sysctl.d", family(ip))
}

func family(ip netip.Addr) string {
	if ip.Is6() {
		return "ipv6"
	}
	return "ipv4"
}

// checkThatTestsNginx returns the name of a check that runs `nginx -t` on standby hosts, or "". It looks at the command,
// its script, and the units that they start.
func (h *Host) checkThatTestsNginx() string {
	for _, group := range h.cfg.All() {
		for _, c := range group.Checks {
			script, ok := c.Probe.(health.Script)
			if !ok || c.Holder {
				continue
			}
			text := h.textOf(script.Command)
			for _, started := range startsUnit.FindAllStringSubmatch(text, -1) {
				text += "\n" + h.read("etc/systemd/system/"+strings.TrimSuffix(started[1], ".service")+".service")
			}
			if testsNginx.MatchString(text) {
				return c.Name
			}
		}
	}
	return ""
}

// These match commands outside comments.
var (
	startsUnit = regexp.MustCompile(`(?m)^[^#\n]*\bsystemctl start ([\w.-]+)`)
	testsNginx = regexp.MustCompile(`(?m)^[^#\n]*\bnginx( -\w+| /\S+)* -q?[tT]q?\b`)
)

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
		line, ip = h.lineWith(name, listens.MatchString)
		if line > 0 {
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
