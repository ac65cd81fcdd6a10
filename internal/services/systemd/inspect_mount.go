package systemd

import (
	"context"
	"os"
	"strings"

	"github.com/vipd/vipd/internal/services/mount"
)

// This file finds out what a mount or swap unit mounts. A block device must never be mounted on two hosts, so the
// configuration is checked for one that has no fencing.

// IsMountUnit reports whether a unit mounts a file system or activates swap space.
func IsMountUnit(unit string) bool {
	return strings.HasSuffix(unit, ".mount") || strings.HasSuffix(unit, ".automount") || strings.HasSuffix(unit, ".swap")
}

// InspectMount returns what a unit mounts; see [IsMountUnit].
func (Bus) InspectMount(ctx context.Context, unit string) (s mount.Source, err error) {
	if name, auto := strings.CutSuffix(unit, ".automount"); auto {
		unit = name + ".mount"
	}
	err = retry(ctx, func(c *conn) error {
		r := &reader{conn: c}
		if strings.HasSuffix(unit, ".swap") {
			s = mount.Source{What: read[string](ctx, r, unit, "Swap", "What")}
			return r.err
		}
		s = r.mountSource(ctx, unit)
		return r.err
	})
	return s, err
}

// mountSource returns what a unit of the type mount mounts.
func (r *reader) mountSource(ctx context.Context, unit string) mount.Source {
	s := mount.Source{
		What: read[string](ctx, r, unit, "Mount", "What"), Type: read[string](ctx, r, unit, "Mount", "Type"),
		Options: read[string](ctx, r, unit, "Mount", "Options"),
	}
	// While the unit is active, the properties come from the mount table, where a bind mount looks like its device.
	files := append([]string{read[string](ctx, r, unit, "Unit", "FragmentPath")}, read[[]string](ctx, r, unit, "Unit", "DropInPaths")...)
	if defined := definedMount(files); defined.What != "" && !strings.Contains(defined.What, "%") { // only systemd resolves specifiers
		s = defined
	}
	return s
}

// definedMount returns the settings in the files of a mount unit, or the zero value if one cannot be read.
func definedMount(files []string) (s mount.Source) {
	settings := map[string]*string{"What": &s.What, "Type": &s.Type, "Options": &s.Options}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return mount.Source{}
		}
		for line := range strings.Lines(strings.ReplaceAll(string(text), "\\\n", " ")) {
			name, value, _ := strings.Cut(line, "=")
			if setting := settings[strings.TrimSpace(name)]; setting != nil {
				*setting = strings.TrimSpace(value)
			}
		}
	}
	return s
}
