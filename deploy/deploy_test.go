package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/test/testkit"
)

// What is added to the restrictions of the unit must be added to the drop-in.
func TestUnconfinedTakesEveryRestrictionBack(t *testing.T) {
	_, restrictions, ok := strings.Cut(testkit.Read(t, "vipd.service"), "kept from")
	restrictions, _, end := strings.Cut(restrictions, "RuntimeDirectory=")
	if !ok || !end {
		t.Fatal("vipd.service has no restrictions where this test looks for them")
	}
	if diff := cmp.Diff(slices.Compact(keys(restrictions)),
		keys(strings.TrimPrefix(settings(testkit.Read(t, "examples/unconfined.conf")), "[Service]\n"))); diff != "" {
		t.Errorf("unconfined.conf (-in the unit +taken back):\n%s", diff)
	}
}

// keys returns what stands before the = of each line.
func keys(unit string) []string {
	var found []string
	for line := range strings.Lines(settings(unit)) {
		if key, _, ok := strings.Cut(line, "="); ok {
			found = append(found, key)
		}
	}
	return found
}

func TestAContainerMayWhatTheUnitMay(t *testing.T) {
	_, unit, _ := strings.Cut(testkit.Read(t, "vipd.service"), "CapabilityBoundingSet=")
	unit, _, _ = strings.Cut(unit, "\n")
	want := strings.Fields(strings.NewReplacer("CAP_", "", " 39 ", " ").Replace(unit)) // 39 is CAP_BPF again
	for file, before := range map[string]string{"vipd.container": "AddCapability=", "vipd-pod.yaml": "add: ["} {
		_, given, _ := strings.Cut(testkit.Read(t, "container/"+file), before)
		given, _, _ = strings.Cut(given, "\n")
		if diff := cmp.Diff(want, strings.Fields(strings.NewReplacer(",", "", "]", "").Replace(given))); diff != "" {
			t.Errorf("%s (-unit +container):\n%s", file, diff)
		}
	}
}

func TestTheTemplateUnitsDifferOnlyInNames(t *testing.T) {
	for unit, template := range map[string]string{
		"vipd.service": "vipd@.service", "vipd-close.service": "vipd-close@.service",
		"vipd-scripts.service": "vipd-scripts@.service", "vipd-scripts.socket": "vipd-scripts@.socket",
	} {
		want := strings.NewReplacer(
			"Description=Virtual IP failover daemon", "Description=Virtual IP failover daemon, instance %i",
			"until vipd runs", "until vipd runs, instance %i",
			"vipd-close.service", "vipd-close@%i.service",
			"runner for vipd", "runner for vipd, instance %i",
			"vipd-scripts.s", "vipd-scripts@%i.s",
			"vipd.service", "vipd@%i.service",
			"/vipd.sock", "/%i.sock",
			"/etc/vipd/vipd.yaml", "/etc/vipd/%i.yaml",
			"StateDirectory=vipd\n", "StateDirectory=vipd vipd/%i\n",
		).Replace(settings(testkit.Read(t, unit)))
		if diff := cmp.Diff(want, settings(testkit.Read(t, template))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", template, diff)
		}
	}
}

// settings returns a unit file without comments and empty lines.
func settings(unit string) string {
	var b strings.Builder
	for line := range strings.Lines(unit) {
		if strings.TrimSpace(line) != "" && !strings.HasPrefix(line, "#") {
			b.WriteString(line)
		}
	}
	return b.String()
}

func TestTheExampleConfigurationIsValid(t *testing.T) {
	shipped := testkit.Read(t, "examples/vipd.yaml")
	// The settings that are there as comments: everything after "# " that is a key, or lies below one.
	commented := regexp.MustCompile(`(?m)^# ( *(- )?[a-z_]+:( |$))`)
	tests := map[string]string{
		"as shipped":               shipped,
		"with all settings in use": commented.ReplaceAllString(shipped, "$1"),
	}
	for name, content := range tests {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "vipd.yaml")
			write(t, file, content, 0o600)
			cfg, err := config.Load(file)
			if err != nil {
				t.Fatalf("%v in:\n%s", err, content)
			}
			used := content != shipped
			if used != (len(cfg.Checks) == 2 && cfg.Checks[0].Holder && len(cfg.Hooks.Notify) == 1 &&
				len(cfg.Formation.Expect) == 3 && cfg.Node.Name == "vm1") {
				t.Errorf("checks %v, hook %v, cluster %v, name %s", cfg.Checks, cfg.Hooks.Notify, cfg.Formation.Expect, cfg.Node.Name)
			}
		})
	}
}

func write(t *testing.T, file, content string, mode os.FileMode) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(content), mode); err != nil {
		t.Fatal(err)
	}
}

// Where systemd is not installed; tools/tryinstall installs the whole package.
func TestInstallingMakesTheGroupVipdIfItIsMissing(t *testing.T) {
	tests := map[string]struct{ getent, want string }{
		"missing": {"exit 2", "--system vipd"},
		"there":   {"echo vipd:x:4242:", ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			write(t, filepath.Join(dir, "getent"), "#!/bin/sh\n[ \"$*\" = 'group vipd' ] || exit 1\n"+test.getent+"\n", 0o700)
			write(t, filepath.Join(dir, "groupadd"), "#!/bin/sh\necho \"$@\" >"+dir+"/made\n", 0o700)
			write(t, filepath.Join(dir, "systemctl"), "#!/bin/sh\n[ \"$1\" = daemon-reload ]\n", 0o700)
			install := exec.Command("/bin/sh", "package/postinstall.sh", "configure", "1.0")
			install.Env = []string{"PATH=" + dir}
			if out, err := install.CombinedOutput(); err != nil || len(out) > 0 {
				t.Errorf("%v, %s", err, out)
			}
			made, _ := os.ReadFile(filepath.Join(dir, "made"))
			if got := strings.TrimSpace(string(made)); got != test.want {
				t.Errorf("groupadd %q, want %q", got, test.want)
			}
		})
	}
}

func TestAnUpgradeRestartsVipdOnlyWhereThatIsWantedAndTheOthersCanGoOn(t *testing.T) {
	tests := map[string]struct {
		wanted, accepted bool
		status, want     string
	}{
		"not wanted":           {false, true, "VIPD OK: vm1 holds | warnings=0 voters=3;;2: held=4s", ""},
		"wanted":               {true, true, "VIPD WARNING: vm1 holds; other versions | warnings=1 voters=3;;2: held=4s", "vipd vipd.yaml\nvipd web.yaml\n"},
		"a refusal":            {true, false, "VIPD WARNING: vm1 holds; other versions | warnings=1 voters=3;;2: held=4s", ""},
		"another host is away": {true, true, "VIPD WARNING: vm1 holds; vm2 is silent | warnings=1 voters=2;;2: held=4s", ""},
		"nobody holds":         {true, true, "VIPD CRITICAL: no holder is known", ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			write(t, filepath.Join(dir, "systemctl"), "#!/bin/sh\ncase $1 in\nlist-units) echo vipd.service loaded; echo vipd@web.service loaded ;;\n"+
				"restart) echo \"$@\" >>"+dir+"/restarts ;;\nesac\n", 0o700)
			write(t, filepath.Join(dir, "vipd"), "#!/bin/sh\ncase $* in\nstatus*/vipd.yaml | status*/web.yaml) echo '"+test.status+"' ;;\n"+
				"restart*) "+strconv.FormatBool(test.accepted)+" && echo vipd ${3##*/} >>"+dir+"/restarts ;;\nesac\n", 0o700)
			write(t, filepath.Join(dir, "systemd-sysusers"), "#!/bin/sh\n", 0o700)
			if test.wanted {
				write(t, filepath.Join(dir, "restart-on-upgrade"), "", 0o600)
			}
			script := strings.NewReplacer("/run/systemd/system", dir, "/etc/vipd", dir).Replace(testkit.Read(t, "package/postinstall.sh"))
			install := exec.Command("/bin/sh", "-c", script, "postinst", "configure", "1.0")
			install.Env = []string{"PATH=" + dir + ":/usr/bin:/bin"}
			out, err := install.CombinedOutput()
			if err != nil {
				t.Fatalf("%v, %s", err, out)
			}
			restarts, _ := os.ReadFile(filepath.Join(dir, "restarts"))
			if told := strings.Contains(string(out), "is still running"); string(restarts) != test.want || told != (test.want == "") {
				t.Errorf("restarts %q, want %q; said: %s", restarts, test.want, out)
			}
		})
	}
}

// What a package had in /etc and the next one has not, rpm takes away at the upgrade, and vipd would not start any more.
func TestAnUpgradeByRPMLeavesTheConfiguration(t *testing.T) {
	contents := testkit.Read(t, "nfpm.yaml")
	for _, file := range []string{"vipd.yaml", "notify.sh", "check.sh"} {
		line := regexp.MustCompile(`dst: /etc/vipd/` + regexp.QuoteMeta(file) + `, type: config\|noreplace, .*packager: rpm}`)
		if !line.MatchString(contents) {
			t.Errorf("the package for rpm has no %s", file)
		}
	}
}
