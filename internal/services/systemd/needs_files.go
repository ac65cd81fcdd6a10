package systemd

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/godbus/dbus/v5"
)

// This file finds the files that a unit needs for its start, and that this host lacks. The daemon looks from inside its
// sandbox, and the unit may have a view of its own. So a file counts as missing only where the two views agree.

// condition is an entry of the properties Conditions and Asserts.
type condition struct {
	Kind            string
	Trigger, Negate bool
	Parameter       string
	Result          int32
}

// environmentFile is an entry of the property EnvironmentFiles.
type environmentFile struct {
	Path     string
	Optional bool
}

// variant returns a property of any type. It is empty if this version of systemd lacks the property.
func (r *reader) variant(ctx context.Context, unit, iface, name string) (v dbus.Variant) {
	call := r.bus.Object(busName, unitPath(unit)).CallWithContext(ctx, properties+".Get", 0, busName+"."+iface, name)
	if err := call.Store(&v); err != nil && r.err == nil && errorName(err) != "UnknownProperty" {
		r.err = err
	}
	return v
}

// readList returns a property that is a list of structures; nil if it has another form.
func readList[T condition | command | environmentFile](ctx context.Context, r *reader, unit, iface, name string) []T {
	var list []T
	if v := r.variant(ctx, unit, iface, name); v.Value() == nil || v.Store(&list) != nil {
		return nil
	}
	return list
}

// missingFiles returns the files without which a unit does not start. mustRun says that a start which a condition skips
// counts as failed. Otherwise a unit with conditions is left alone, since it may never touch its files.
func (r *reader) missingFiles(ctx context.Context, unit string, mustRun bool) (lacks []Lack) {
	conditions := readList[condition](ctx, r, unit, "Unit", "Conditions")
	if len(conditions) > 0 && !mustRun {
		return nil
	}
	for _, c := range append(conditions, readList[condition](ctx, r, unit, "Unit", "Asserts")...) {
		if c.needsPath() && isMissing(c.Parameter) {
			lacks = append(lacks, Lack{By: unit, Path: c.Parameter, Problem: isAbsent})
		}
	}
	switch path.Ext(unit) {
	case ".service":
		lacks = append(lacks, r.missingOfService(ctx, unit, mustRun)...)
	case ".mount":
		if device := deviceOf(read[string](ctx, r, unit, "Mount", "What")); device != "" && isMissing(device) {
			lacks = append(lacks, Lack{By: unit, Path: device, Problem: isAbsent})
		}
	}
	if len(lacks) > 0 && !r.seesFileOf(ctx, unit) {
		return nil
	}
	return lacks
}

// needsPath reports whether c fails without the file that it names.
func (c condition) needsPath() bool {
	test := strings.TrimPrefix(strings.TrimPrefix(c.Kind, "Condition"), "Assert")
	ofPath := []string{
		"PathExists", "PathIsDirectory", "PathIsMountPoint", "DirectoryNotEmpty", "FileNotEmpty", "FileIsExecutable",
	}
	return !c.Trigger && !c.Negate && slices.Contains(ofPath, test)
}

// missingOfService returns the environment files and the executables that a service lacks.
func (r *reader) missingOfService(ctx context.Context, unit string, mustRun bool) (lacks []Lack) {
	commands := readList[command](ctx, r, unit, "Service", "ExecCondition")
	if len(commands) > 0 && !mustRun {
		return nil
	}
	for _, name := range []string{"ExecStartPre", "ExecStart", "ExecStartPost"} {
		commands = append(commands, readList[command](ctx, r, unit, "Service", name)...)
	}
	// systemd reads these for each command, so no command of the unit can write them in time.
	for _, file := range readList[environmentFile](ctx, r, unit, "Service", "EnvironmentFiles") {
		if !file.Optional && !strings.ContainsAny(file.Path, "*?[") && isMissing(file.Path) {
			lacks = append(lacks, Lack{By: unit, Path: file.Path, Problem: isAbsent})
		}
	}
	for i, c := range commands {
		if file, problem := findExecutable(c.Path); problem != "" && !c.Ignored {
			lacks = append(lacks, Lack{By: unit, Path: file, Problem: problem, Late: i > 0})
		}
	}
	if len(lacks) > 0 && r.hasOwnFiles(ctx, unit) {
		return nil
	}
	return lacks
}

// hasOwnFiles reports whether a service may find files that the host does not have at the same path.
func (r *reader) hasOwnFiles(ctx context.Context, unit string) bool {
	settings := []string{
		"RootDirectory", "RootImage", "BindPaths", "BindReadOnlyPaths", "MountImages", "ExtensionImages",
		"ExtensionDirectories", "ExecSearchPath",
	}
	return slices.ContainsFunc(settings, func(name string) bool {
		value := reflect.ValueOf(r.variant(ctx, unit, "Service", name).Value())
		return (value.Kind() == reflect.String || value.Kind() == reflect.Slice) && value.Len() > 0
	})
}

// seesFileOf reports whether this process sees the file from which systemd has read a unit. It does not in a container
// that is given the host's systemd, where no other path means the same either.
func (r *reader) seesFileOf(ctx context.Context, unit string) bool {
	_, err := os.Stat(read[string](ctx, r, unit, "Unit", "FragmentPath"))
	return err == nil
}

const isAbsent = "does not exist"

// findExecutable returns the file of a command, and why it cannot be run; "" if no reason is known. systemd looks for a
// bare name in a fixed list of directories (systemd.service(5), "Command lines").
func findExecutable(name string) (file, problem string) {
	if !path.IsAbs(name) {
		dirs := []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}
		if slices.ContainsFunc(dirs, func(dir string) bool { return !isMissing(path.Join(dir, name)) }) {
			return name, ""
		}
		return name, isAbsent
	}
	if isMissing(name) {
		return name, isAbsent
	}
	if info, err := os.Stat(name); err == nil && info.Mode().Perm()&0o111 == 0 {
		return name, "is not executable"
	}
	return name, ""
}

// isMissing reports whether a file is known not to exist. One that this process may not look at could exist.
func isMissing(file string) bool {
	_, err := os.Stat(file)
	return errors.Is(err, fs.ErrNotExist) && !mayBeHidden(file)
}

// mayBeHidden reports whether ProtectHome= or PrivateTmp= could hide a file from this process. Both show an empty
// directory, so a visible entry on the way to the file rules that out.
func mayBeHidden(file string) bool {
	for _, dir := range []string{"/home/", "/root/", "/run/user/", "/tmp/", "/var/tmp/"} {
		if rest, inside := strings.CutPrefix(file, dir); inside {
			entry, _, _ := strings.Cut(rest, "/")
			_, err := os.Stat(dir + entry)
			return err != nil
		}
	}
	return false
}

// deviceOf returns the device that a mount's What= names, or "". It is also "" if this process sees no block device at
// all, as with PrivateDevices=.
func deviceOf(what string) string {
	entries, _ := os.ReadDir("/dev") // without entries it sees no device
	isBlock := func(e fs.DirEntry) bool { return e.Type() == fs.ModeDevice }
	if !strings.HasPrefix(what, "/dev/") || !slices.ContainsFunc(entries, isBlock) {
		return ""
	}
	return what
}
