package setup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/program"
)

// Runner runs a program and returns its output, also if it fails.
type Runner func(ctx context.Context, argv ...string) (string, error)

// Execute is the [Runner] of a real host.
func Execute(ctx context.Context, argv ...string) (string, error) {
	var out strings.Builder
	p, err := program.Start(program.Command{Argv: append([]string{"/usr/bin/env", "LC_ALL=C"}, argv...)}, &out)
	if err == nil {
		err = p.Wait(ctx, time.Second)
	}
	if err != nil {
		return out.String(), fmt.Errorf("%s: %w: %s", strings.Join(argv, " "), err, strings.TrimSpace(out.String()))
	}
	return out.String(), nil
}

// systemctl is used instead of D-Bus because it also enables and disables SysV services.
func (run Runner) systemctl(ctx context.Context, verb string, units ...string) error {
	_, err := run(ctx, slices.Concat([]string{"systemctl"}, strings.Fields(verb), []string{"--"}, units)...)
	return err
}

// unit holds properties of a systemd unit (org.freedesktop.systemd1(5)).
type unit map[string]string

func (run Runner) unit(ctx context.Context, name string) (unit, error) {
	out, err := run(ctx, "systemctl", "show", "--property",
		"Id,LoadState,ActiveState,UnitFileState,FragmentPath,CanStart,CanStop,Type,ExecStop,ConsistsOf,PartOf,Wants,WantedBy,RequiredBy,TriggeredBy", "--", name)
	u := make(unit)
	for line := range strings.Lines(out) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		u[key] = value
	}
	if u["UnitFileState"] == "generated" { // only this tells whether a SysV script starts at boot
		if state, _ := run(ctx, "systemctl", "is-enabled", "--", name); slices.Contains(strings.Fields(state), "enabled") {
			u["UnitFileState"] = "enabled"
		}
	}
	return u, err
}

func (u unit) name() string { return u["Id"] }

func (u unit) enabled() bool { return u["UnitFileState"] == "enabled" }

func (u unit) running() bool { return u["ActiveState"] != "inactive" && u["ActiveState"] != "failed" }

// list returns the units that the properties name.
func (u unit) list(properties ...string) (names []string) {
	for _, property := range properties {
		for name := range strings.FieldsSeq(u[property]) {
			names = appendNew(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// unitName matches what systemd.unit(5) allows, except templates. systemctl would expand a pattern.
var unitName = regexp.MustCompile(`^[\w:.\\-]+(@[\w:\\-][\w:.\\@-]*)?$`)

// service returns a unit that vipd can start and stop.
func (run Runner) service(ctx context.Context, name string) (unit, error) {
	if !unitName.MatchString(name) {
		return nil, invalid(diag.SetupBadFlag("--service", name, "name one unit, such as nginx or postgresql@15-main; repeat the flag for more"))
	}
	u, err := run.unit(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case u["LoadState"] != "loaded":
		return nil, invalid(diag.SetupUnitUnusable(u.name(), u["LoadState"]))
	case u["CanStart"] != "yes" || u["CanStop"] != "yes":
		return nil, invalid(diag.SetupUnitUnusable(u.name(), "not to be started and stopped manually"))
	case u["Type"] == "oneshot" && u["ExecStop"] == "" && u["ConsistsOf"] != "":
		return nil, invalid(diag.SetupUnitUmbrella(u.name(), u.list("ConsistsOf")))
	}
	return u, nil
}

// starters finds the other units that would start the services at boot or on demand. An enabled umbrella
// with no other parts, such as postgresql.service for the only instance, can be disabled along with them.
func (run Runner) starters(ctx context.Context, services []unit) (umbrellas []unit, warnings []diag.Diagnostic, err error) {
	foreign := func(name string) bool {
		return !slices.ContainsFunc(slices.Concat(services, umbrellas), func(u unit) bool { return u.name() == name })
	}
	for _, service := range services {
		for _, name := range service.list("WantedBy", "RequiredBy", "TriggeredBy") {
			if !foreign(name) || strings.HasSuffix(name, ".target") && service.enabled() { // disabling removes that link
				continue
			}
			starter, err := run.unit(ctx, name)
			switch {
			case err != nil:
				return nil, nil, err
			case starter.enabled() && slices.Contains(service.list("PartOf"), name) && starter["Type"] == "oneshot" && !slices.ContainsFunc(starter.list("ConsistsOf"), foreign):
				umbrellas = append(umbrellas, starter)
			case starter.enabled() || starter.running() && starter["UnitFileState"] != "disabled":
				warnings = append(warnings, diag.SetupUnitHasStarter(service.name(), name))
			}
		}
	}
	return umbrellas, warnings, nil
}

// linkTarget returns the file that a unit outside systemd's directories is linked to, or "". systemctl
// disable removes that link too.
func (u unit) linkTarget() string {
	link := filepath.Join("/etc/systemd/system", u.name())
	if target, err := os.Readlink(link); err == nil && filepath.IsAbs(target) && !strings.Contains(target, "/systemd/system/") {
		return target
	}
	return ""
}
