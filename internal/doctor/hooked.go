package doctor

import (
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
)

// hookedUnits finds units that a group's hooks start and stop, and that also run without them. The daemon itself
// watches only the units of the key services.
func (h *Host) hookedUnits(group *config.Config) (found []Finding) {
	s := h.statusOf(group)
	standby := s.Node.State == control.StateBackup && s.Hooks.Running == "" && len(group.Hooks.Prepare) == 0
	for _, unit := range h.unitsOfHooks(group) {
		if links, _ := fs.Glob(h.files, "etc/systemd/system/*.wants/"+unit); len(links) > 0 { // the name has no wildcards
			found = append(found, Finding{
				What: unit + " starts at boot, although a hook starts and stops it",
				Why:  "after a reboot it runs on a standby until the BACKUP hook stops it", Remedy: "systemctl disable " + hint.Quote(unit),
			})
		}
		if standby && len(h.processesOf(unit)) > 0 {
			found = append(found, Finding{
				What: unit + " runs on this standby, although a hook starts and stops it",
				Why:  "the service runs on two hosts", Remedy: "`systemctl stop " + hint.Quote(unit) + "`; if you list it in services instead, vipd keeps it stopped",
			})
		}
	}
	return found
}

// unitsOf returns the units that run on the holder of a group.
func (h *Host) unitsOf(group *config.Config) []string {
	units := h.unitsOfHooks(group)
	for _, s := range group.Services {
		if s.IsUnit() {
			units = append(units, s.Unit)
		}
	}
	return units
}

// unitsOfHooks returns the units that the text of the notify hooks both starts and stops, by name or through a variable.
func (h *Host) unitsOfHooks(group *config.Config) (units []string) {
	var text strings.Builder
	for _, s := range group.Hooks.Scripts() {
		if s.Name != "prepare" && s.Name != "fence" && s.Name != "event" {
			text.WriteString(h.textOf(s.Command))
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

// textOf returns a command and, if it is a script, its content.
func (h *Host) textOf(command []string) string {
	text := strings.Join(command, " ") + "\n"
	if content := h.read(strings.TrimPrefix(command[0], "/")); strings.HasPrefix(content, "#!") {
		text += content + "\n"
	}
	return text
}

// These match outside comments.
var (
	callsSystemctl = regexp.MustCompile(`(?m)^[^#\n]*\bsystemctl (start|stop) ["']?(\$\{?)?(\w[\w.@-]*)`)
	assigns        = regexp.MustCompile(`(?m)^\s*(\w+)=["']?([\w.@-]+)["']?\s*$`)
)
