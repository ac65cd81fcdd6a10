package diag

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestCommandsInHintsSurviveAShell(t *testing.T) {
	const (
		unit = `srv-my\x2ddata.mount`
		path = "/srv/it's my/data"
		url  = "s3://bucket?region=eu&endpoint=https://s3.example.org"
	)
	quoted := regexp.MustCompile("`([^`]*)`")
	for value, all := range map[string][]Diagnostic{
		unit: {
			Enabled(unit, unit, false), Enabled("web.service", unit, true), LeavesProcesses(unit), Emptied(unit),
			StartFailed(unit, "", ""), SetupUnitUnusable(unit, "masked"), SetupUnitUnusable(unit, "error"),
		},
		path: {DataDirUnwritable("vm1", path, "")},
		url:  {WitnessLost(url, false)},
	} {
		for _, d := range all {
			var arguments []string
			for _, command := range quoted.FindAllStringSubmatch(d.Hint, -1) {
				out, err := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\n' `+command[1]).Output()
				if err != nil {
					t.Errorf("%s: %v", command[0], err)
				}
				arguments = append(arguments, strings.Split(string(out), "\n")...)
			}
			if !slices.Contains(arguments, value) {
				t.Errorf("a shell makes %q of the hint %s", arguments, d.Hint)
			}
		}
	}
}
