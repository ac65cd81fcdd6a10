//go:build integration

package deploy

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// The units as they are shipped, and with each drop-in.
func TestUnitsAreSound(t *testing.T) {
	tier.CI(t)
	tests := map[string]struct {
		unit, dropIn string
		exposure     int // tenths of what systemd-analyze security may say at most
	}{
		"one group":          {"vipd.service", "", 31},
		"one of many groups": {"vipd@.service", "", 31},
		"at boot":            {"vipd-close.service", "", 70},
		"at boot, a group":   {"vipd-close@.service", "", 70},
		"for other clusters": {"vipd-witness.service", "", 15},
		"at a reboot":        {"vipd-reboot.service", "", 80},
		"at a suspend":       {"vipd-sleep.service", "", 80},
		"unconfined":         {"vipd.service", "examples/unconfined.conf", 100},
		"unprivileged":       {"vipd.service", "examples/unprivileged.conf", 30},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			// systemd-analyze wants the program to exist.
			unit := strings.ReplaceAll(testkit.Read(t, test.unit), "/usr/bin/vipd", "/bin/true")
			file := filepath.Join(t.TempDir(), test.unit)
			write(t, file, unit, 0o600)
			if test.dropIn != "" {
				write(t, filepath.Join(file+".d", "drop-in.conf"), testkit.Read(t, test.dropIn), 0o600)
			}
			// An unknown key is only told, and the exit status is 0.
			if out := analyze(t, "verify", "--man=no", file); out != "" {
				t.Errorf("systemd-analyze verify:\n%s", out)
			}
			analyze(t, "security", "--offline=yes", "--no-pager", "--threshold="+strconv.Itoa(test.exposure), file)
		})
	}
}

// analyze returns what systemd-analyze says, and fails the test if it exits with an error.
func analyze(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "systemd-analyze", args...).CombinedOutput()
	if err != nil {
		t.Errorf("systemd-analyze %s: %v (not installed? sudo tools/deps quick)\n%s", args[0], err, out)
	}
	return string(out)
}
