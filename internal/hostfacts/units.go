package hostfacts

import (
	"context"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/services"
)

// This file examines the units that the key services does not list: those of the boot, and those of the hooks.

// servicesThatNeedAVIP finds services that start at boot and listen on a VIP. One that has failed is a problem if no
// hook or item of the VIP's group might start it in a failover.
func (h Machine) servicesThatNeedAVIP(ctx context.Context) (found []hostreport.Problem) {
	failed, _ := h.FailedUnits(ctx)                                      // without systemd none has failed
	links, _ := fs.Glob(h.Files, "etc/systemd/system/*.wants/*.service") // the pattern is valid
	for _, link := range links {
		unit := path.Base(link)
		hasFailed := slices.Contains(failed, unit)
		if strings.HasPrefix(unit, "vipd") || (h.inDaemon && !hasFailed) {
			continue
		}
		where, ip := h.NeedsVIP(strings.TrimSuffix(unit, ".service"))
		for _, group := range h.Config.All() {
			startsService := group.Hooks.Notifies() || len(group.Services) > 0
			switch {
			case where == "" || !hasVIP(group, ip):
			case hasFailed && !startsService:
				found = append(found, ofGroup(group, hostreport.NoService, diag.ServiceNeedsVIP(h.name(), unit, ip, where)))
			default:
				found = append(found, advice(diag.ServiceBootsWithoutVIP(unit, ip, where)))
			}
		}
	}
	return found
}

// unitsBeforeVipd finds disabled services after which vipd's unit is ordered. A hook hangs if it stops one while vipd
// stops, which is certain if the text of the hook has that command.
func (h Machine) unitsBeforeVipd(ctx context.Context) (found []hostreport.Problem) {
	var listed []config.Service
	var hooked []string
	hasHooks := false
	for _, group := range h.Config.All() {
		listed = append(listed, group.Services...)
		hooked = append(hooked, h.UnitsOfHooks(group)...)
		hasHooks = hasHooks || group.Hooks.Notifies()
	}
	if !hasHooks || (h.inDaemon && len(hooked) == 0) {
		return nil
	}
	for _, d := range services.InspectOrder(ctx, config.Unit(h.Config.Name)+".service", listed) {
		if slices.Contains(hooked, d.Subject) {
			found = append(found, ofGroup(h.Config, hostreport.Notice, d))
		} else {
			found = append(found, advice(d))
		}
	}
	return found
}

// UnitsOfHooks returns the units that the text of the notify hooks both starts and stops, by name or through a variable.
func (h Machine) UnitsOfHooks(group *config.Config) (units []string) {
	var text strings.Builder
	for _, s := range group.Hooks.Scripts() {
		if s.Name != "prepare" && s.Name != "fence" && s.Name != "event" {
			text.WriteString(h.TextOf(s.Command))
		}
	}
	named := make(map[string][]string) // by verb
	for _, call := range callsSystemctl.FindAllStringSubmatch(text.String(), -1) {
		names := []string{call[3]}
		if call[2] != "" {
			names = nil
			for _, a := range assigns.FindAllStringSubmatch(text.String(), -1) {
				if a[1] == call[3] {
					names = append(names, a[2])
				}
			}
		}
		for _, name := range names {
			named[call[1]] = append(named[call[1]], strings.TrimSuffix(name, ".service")+".service")
		}
	}
	for _, unit := range named["start"] {
		if slices.Contains(named["stop"], unit) && !slices.Contains(units, unit) {
			units = append(units, unit)
		}
	}
	return units
}

// TextOf returns a command and, if it is a script, its content.
func (h Machine) TextOf(command []string) string {
	text := strings.Join(command, " ") + "\n"
	if content := h.ReadScript(command[0]); strings.HasPrefix(content, "#!") {
		text += content + "\n"
	}
	return text
}

// These match outside comments.
var (
	callsSystemctl = regexp.MustCompile(`(?m)^[^#\n]*\bsystemctl (start|stop) ["']?(\$\{?)?(\w[\w.@-]*)`)
	assigns        = regexp.MustCompile(`(?m)^\s*(\w+)=["']?([\w.@-]+)["']?\s*$`)
)
