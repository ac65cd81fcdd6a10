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
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/hostfacts"
)

// checkServices finds items that cannot run, and services that listen on a VIP and are started or tested on hosts
// without it.
func checkServices(ctx context.Context, h *Host) ([]Finding, error) {
	units, _ := fs.Glob(h.files, "etc/systemd/system/*.wants/*.service") // the pattern is valid
	found := h.unusableItems(ctx)
	for _, unit := range units {
		name := strings.TrimSuffix(path.Base(unit), ".service")
		if strings.HasPrefix(name, "vipd") {
			continue
		}
		if where, ip := h.facts().NeedsVIP(name); where != "" {
			found = append(found, Finding{
				What: fmt.Sprintf("%s starts at boot and listens on %s (%s), which only the holder has", name, ip, where),
				Why:  "the service does not start on a host that does not hold",
				Remedy: fmt.Sprintf("`systemctl disable %s`, and let vipd start it with `services` or a notify script; if it is to run on all hosts: %s",
					hint.Quote(name), allowNonlocalBind(ip)),
			})
		}
	}
	if check := h.checkThatTestsNginx(); check != "" {
		if where, ip := h.facts().NeedsVIP("nginx"); where != "" {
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

func allowNonlocalBind(ip netip.Addr) string {
	return fmt.Sprintf("`sysctl -w net.%s.ip_nonlocal_bind=1`, and the same in a file in /etc/sysctl.d", hostfacts.Family(ip))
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
