package doctor

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/preflight"
	"github.com/vipd/vipd/internal/diag"
)

// checkServices finds items that cannot run, a check that needs the VIP on a standby, and units that run without their hook.
func checkServices(ctx context.Context, h *Host) ([]Finding, error) {
	found, err := h.problemsOf(preflight.CheckUnits(ctx, h.cfg), func(config.Problem) string { return "this host cannot run the service" })
	if check := h.checkThatTestsNginx(); check != "" {
		if where, ip := h.facts().NeedsVIP("nginx"); where != "" {
			found = append(found, Finding{
				What:   fmt.Sprintf("the check %s runs `nginx -t`, which binds %s (%s), and only the holder has that", check, ip, where),
				Why:    "the check fails on every standby, so none can take over",
				Remedy: diag.AllowNonlocalBind(ip) + "; or remove the check",
			})
		}
	}
	for _, group := range h.cfg.All() {
		found = append(found, h.hookedUnits(group)...)
	}
	return found, err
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
			text := h.facts().TextOf(script.Command)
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
