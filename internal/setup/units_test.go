package setup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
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

func TestUmbrellaIsDisabledOnlyIfItIsNothingElse(t *testing.T) {
	const name = "other.service"
	oneshot := unit{"Type": "oneshot"}
	for about, test := range map[string]struct {
		whole  unit
		listed bool // it is a service too
		want   int
	}{
		"an umbrella":                    {newUnit(name, "active", "enabled", oneshot), false, 1},
		"a disabled umbrella":            {newUnit(name, "active", "disabled", oneshot), false, 0},
		"a daemon of which it is a part": {newUnit(name, "active", "enabled", nil), false, 0},
		"another of vipd's services":     {newUnit(name, "active", "enabled", oneshot), true, 0},
	} {
		m, services := newMachine(t), []unit{newUnit("app.service", "active", "enabled", unit{"PartOf": name})}
		if m.units[name] = test.whole; test.listed {
			services = append(services, test.whole)
		}
		if umbrellas, err := m.Run.umbrellas(t.Context(), services); len(umbrellas) != test.want || err != nil {
			t.Errorf("%s: %v, %v", about, umbrellas, err)
		}
	}
}

func TestSetupListsAnEnabledTriggerBeforeItsService(t *testing.T) {
	for name, test := range map[string]struct {
		file     string
		services []string
		want     string
	}{
		"enabled":  {"enabled", []string{"nginx.service"}, "[nginx.socket, nginx.service]"},
		"listed":   {"enabled", []string{"nginx.socket", "nginx.service"}, "[nginx.socket, nginx.service]"},
		"disabled": {"disabled", []string{"nginx.service"}, "[nginx.service]"},
	} {
		m := newMachine(t)
		m.units["nginx.service"]["TriggeredBy"], m.units["nginx.socket"] = "nginx.socket", newUnit("nginx.socket", "active", test.file, nil)
		m.setUp(t, serving(test.services...))
		f, err := readFile(m.File)
		if socket := m.units["nginx.socket"]; err != nil || !strings.Contains(f.content, test.want) || socket.enabled() || socket.running() != (name == "disabled") {
			t.Errorf("%s: %v, %v\n%s", name, socket, err, f.content)
		}
	}
}

func TestSetupFailsIfARelatedUnitCannotBeRead(t *testing.T) {
	for _, relation := range []string{"TriggeredBy", "PartOf"} {
		m := newMachine(t)
		m.units["nginx.service"][relation], m.failing = "other.service", "show other.service"
		if _, err := Run(t.Context(), serving("nginx.service"), m.Host); !errors.Is(err, errFailing) {
			t.Errorf("%s: %v", relation, err)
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

// systemctl removes the link of a unit that it disables.
func TestLinkedUnitIsLinkedAgainAfterAnInterrupt(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var verbs []string
	var s setup
	s.Run = func(ctx context.Context, argv ...string) (string, error) {
		verbs = append(verbs, argv[1])
		interrupt()
		return "", ctx.Err()
	}
	err := s.disable(ctx, unit{"Id": linked(t, "/opt/app/app.service")})
	if got := strings.Join(verbs, ", "); err != nil || got != "disable, link" {
		t.Errorf("%v after %s", err, got)
	}
}
