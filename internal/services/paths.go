package services

import (
	"os"
	"path"
	"slices"
	"strings"

	unitname "github.com/coreos/go-systemd/v22/unit"
)

// This file says where a file is that does not exist yet: on which mount, or among the installed programs.

// isPackaged reports whether a file is where only an installation puts one. A bare name is looked up there.
func isPackaged(file string) bool {
	dirs := []string{"/bin", "/sbin", "/lib", "/usr/bin", "/usr/sbin", "/usr/lib", "/usr/libexec", "/etc/init.d"}
	target := resolve(file)
	return !path.IsAbs(file) || slices.ContainsFunc(dirs, func(dir string) bool { return isBelow(target, dir) })
}

// leadsInto reports whether a file is in a directory, by its name or through symbolic links.
func leadsInto(file, dir string) bool {
	return isBelow(file, dir) || isBelow(resolve(file), resolve(dir))
}

func isBelow(file, dir string) bool { return file == dir || strings.HasPrefix(file, dir+"/") }

// maxLinks is the kernel's limit for the symbolic links in one path (path_resolution(7)).
const maxLinks = 40

// resolve follows the symbolic links in an absolute path. Unlike filepath.EvalSymlinks, it also follows one whose
// target does not exist, such as a link to a disk that is not mounted.
func resolve(file string) string {
	for range maxLinks {
		next := followFirstLink(file)
		if next == file {
			break
		}
		file = next
	}
	return file
}

func followFirstLink(file string) string {
	names := strings.Split(file, "/")
	for i := 2; i <= len(names) && path.IsAbs(file); i++ {
		link := strings.Join(names[:i], "/")
		target, err := os.Readlink(link)
		if err != nil {
			continue
		}
		if !path.IsAbs(target) {
			target = path.Join(path.Dir(link), target)
		}
		return path.Join(target, path.Join(names[i:]...))
	}
	return file
}

// mountUnit returns the name of the unit of a mount point.
func mountUnit(dir string) string { return unitname.UnitNamePathEscape(dir) + ".mount" }
