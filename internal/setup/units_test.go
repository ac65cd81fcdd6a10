package setup

import (
	"context"
	"os"
	"path/filepath"
	"testing"
)

func TestSysVServiceIsEnabledIfSystemctlSaysSo(t *testing.T) {
	for answer, want := range map[string]bool{"enabled": true, "disabled": false} {
		run := Runner(func(_ context.Context, argv ...string) (string, error) {
			return map[string]string{"show": "UnitFileState=generated\n", "is-enabled": "not a native service\n" + answer + "\n"}[argv[1]], nil
		})
		if u, err := run.unit(t.Context(), "old.service"); err != nil || u.enabled() != want {
			t.Errorf("%s: %v, %v", answer, u, err)
		}
	}
}

func TestServiceMustBeOneThatVipdCanStartAndStop(t *testing.T) {
	m := newMachine(t)
	for _, test := range []struct {
		properties unit
		usable     bool
	}{
		{unit{"CanStart": "no"}, false},
		{unit{"CanStop": "no"}, false},
		{unit{"Type": "oneshot"}, true},
		{unit{"Type": "simple", "ConsistsOf": "part.service"}, true},
		{unit{"Type": "oneshot", "ConsistsOf": "part.service", "ExecStop": "/bin/true"}, true},
	} {
		m.units["app.service"] = newUnit("app.service", "active", "enabled", test.properties)
		if _, err := m.Run.service(t.Context(), "app.service"); (err == nil) != test.usable {
			t.Errorf("%v: %v", test.properties, err)
		}
	}
}

func TestStartersAreDisabledOnlyIfTheyAreUmbrellas(t *testing.T) {
	const name, target = "other.service", "other.target"
	oneshot, part := unit{"Type": "oneshot"}, unit{"PartOf": name}
	for about, test := range map[string]struct {
		starter             unit
		file                string // the state of the service's unit file
		service             unit
		listed              bool // the starter is a service too
		umbrellas, warnings int
	}{
		"an umbrella":                    {newUnit(name, "active", "enabled", oneshot), "enabled", part, false, 1, 0},
		"a disabled umbrella":            {newUnit(name, "active", "disabled", oneshot), "enabled", part, false, 0, 0},
		"a oneshot that only wants it":   {newUnit(name, "inactive", "enabled", oneshot), "enabled", nil, false, 0, 1},
		"a daemon of which it is a part": {newUnit(name, "active", "enabled", nil), "enabled", part, false, 0, 1},
		"another of vipd's services":     {newUnit(name, "active", "enabled", nil), "enabled", nil, true, 0, 0},
		"an idle static unit":            {newUnit(name, "inactive", "static", nil), "enabled", nil, false, 0, 0},
		"a target that it is enabled in": {newUnit(target, "active", "static", nil), "enabled", nil, false, 0, 0},
		"a target that names it":         {newUnit(target, "active", "static", nil), "static", nil, false, 0, 1},
	} {
		m, services := newMachine(t), []unit{newUnit("app.service", "active", test.file, test.service)}
		m.units[test.starter.name()], services[0]["WantedBy"] = test.starter, test.starter.name()
		if test.listed {
			services = append(services, test.starter)
		}
		if umbrellas, warnings, err := m.Run.starters(t.Context(), services); len(umbrellas) != test.umbrellas || len(warnings) != test.warnings || err != nil {
			t.Errorf("%s: %v, %v, %v", about, umbrellas, warnings, err)
		}
	}
}

// linked returns the ID of a unit whose file is a symbolic link. It leads from /etc/systemd/system to a temporary directory.
func linked(t *testing.T, target string) string {
	link := filepath.Join(t.TempDir(), "app.service")
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	return "../../.." + link
}

func TestLinkTargetIgnoresAliases(t *testing.T) {
	for _, target := range []string{"web.service", "/usr/lib/systemd/system/web.service"} {
		if got := (unit{"Id": linked(t, target)}).linkTarget(); got != "" {
			t.Errorf("got %q", got)
		}
	}
}
