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
	"github.com/vipd/vipd/internal/program"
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
		"Id,LoadState,ActiveState,UnitFileState,FragmentPath,Type,ConsistsOf,PartOf,Wants,TriggeredBy", "--", name)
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

// helpers returns the units that come with one of vipd.
func (u unit) helpers() []string {
	return slices.DeleteFunc(u.list("Wants"), func(name string) bool { return !strings.HasPrefix(name, "vipd") })
}

// unitName matches what systemd.unit(5) allows, except templates. systemctl would expand a pattern.
var unitName = regexp.MustCompile(`^[\w:.\\-]+(@[\w:\\-][\w:.\\@-]*)?$`)

// service returns a unit that systemd can load. [Daemon.Check] judges whether vipd can manage it.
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
	}
	return u, nil
}

// withTriggers returns the services, each after the enabled sockets, timers and paths that start it. Those must follow
// the VIP too, or they would start it on a standby.
func (run Runner) withTriggers(ctx context.Context, services []unit) (all []unit, err error) {
	for _, service := range services {
		for _, name := range service.list("TriggeredBy") {
			trigger, err := run.unit(ctx, name)
			if err != nil {
				return nil, err
			}
			if trigger.enabled() && !has(slices.Concat(services, all), name) {
				all = append(all, trigger)
			}
		}
		all = append(all, service)
	}
	return all, nil
}

func has(units []unit, name string) bool {
	return slices.ContainsFunc(units, func(u unit) bool { return u.name() == name })
}

// umbrellas finds the enabled one-shot units that have no other parts than the services, such as postgresql.service
// for the only instance. They can be disabled along with them.
func (run Runner) umbrellas(ctx context.Context, services []unit) (found []unit, err error) {
	foreign := func(name string) bool { return !has(slices.Concat(services, found), name) }
	for _, service := range services {
		for _, name := range service.list("PartOf") {
			whole, err := run.unit(ctx, name)
			if err != nil {
				return nil, err
			}
			if foreign(name) && whole.enabled() && whole["Type"] == "oneshot" && !slices.ContainsFunc(whole.list("ConsistsOf"), foreign) {
				found = append(found, whole)
			}
		}
	}
	return found, nil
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
