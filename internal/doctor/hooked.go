package doctor

import (
	"strings"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
)

// hookedUnits finds units that a group's hooks start and stop, and that also run without them. The text of a script
// does not show whether that is intended, so the status leaves this to an operator.
func (h *Host) hookedUnits(group *config.Config) (found []Finding) {
	s := h.statusOf(group)
	standby := s.Node.State == control.StateBackup && s.Hooks.Running == "" && len(group.Hooks.Prepare) == 0
	for _, unit := range h.facts().UnitsOfHooks(group) {
		if h.facts().StartsAtBoot(unit) {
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

// processesOf returns the process IDs in the control group of a unit. An instance of a template has a slice of its own.
func (h *Host) processesOf(unit string) (pids []string) {
	template, _, _ := strings.Cut(unit, "@")
	for _, slice := range []string{"sys/fs/cgroup/system.slice/", "sys/fs/cgroup/systemd/system.slice/"} { // cgroup v2 and v1
		own := slice + "system-" + strings.ReplaceAll(template, "-", `\x2d`) + ".slice/"
		pids = append(pids, strings.Fields(h.read(slice+unit+"/cgroup.procs")+h.read(own+unit+"/cgroup.procs"))...)
	}
	return pids
}
