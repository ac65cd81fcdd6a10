package config

import (
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/scriptrunner"
)

// pathComponent is one component of a path: a directory, a symbolic link or the file
// itself.
type pathComponent struct {
	path string
	mode fs.FileMode
	bits uint32 // the mode bits, as for chmod(1)
	uid  uint32
}

func lstat(path string) (pathComponent, error) {
	info, err := os.Lstat(path)
	if err != nil {
		return pathComponent{}, err
	}
	stat := info.Sys().(*syscall.Stat_t)
	return pathComponent{path: path, mode: info.Mode(), bits: stat.Mode & 0o7777, uid: stat.Uid}, nil
}

// writableByOthers reports whether the group or others may write. The mode of a symbolic
// link is meaningless (symlink(7)).
func (s pathComponent) writableByOthers() bool {
	const groupAndOthers = 0o022
	return s.mode.Type() != fs.ModeSymlink && s.bits&groupAndOthers != 0
}

// sticky reports whether s is a root-owned directory in which users may only
// remove and rename their own files (chmod(2), S_ISVTX).
func (s pathComponent) sticky() bool {
	return s.mode.IsDir() && s.mode&fs.ModeSticky != 0 && s.uid == 0
}

// resolvePath resolves an absolute path as the kernel does (path_resolution(7)), and
// returns every component visited, from the root to the file itself.
func resolvePath(path string) ([]pathComponent, error) {
	const maxLinks = 40 // as in the kernel (MAXSYMLINKS in include/linux/namei.h)
	at := "/"
	links := 0
	rest := strings.Split(path, "/")
	root, err := lstat(at)
	steps := []pathComponent{root}
	for err == nil && len(rest) > 0 {
		name := rest[0]
		rest = rest[1:]
		if name == "" || name == "." {
			continue
		}
		next := filepath.Join(at, name) // at contains no symbolic links, so .. is the real parent
		var s pathComponent
		if s, err = lstat(next); err != nil {
			break
		}
		if name != ".." {
			steps = append(steps, s)
		}
		if s.mode.Type() != fs.ModeSymlink {
			at = next
			continue
		}
		var target string
		if target, err = os.Readlink(next); err == nil && links == maxLinks {
			err = &fs.PathError{Op: "follow", Path: path, Err: syscall.ELOOP}
		}
		links++
		if filepath.IsAbs(target) {
			at = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return steps, err
}

// permissionChecker checks the owners and modes of files.
type permissionChecker struct {
	*reader
	uid      uint32              // the user that vipd runs as
	reported map[string]bool     // paths already reported
	guard    *scriptrunner.Guard // see [permissionChecker.bounded]
	timeout  *time.Duration
}

// file rejects a file that an untrusted user can modify or replace. The trusted
// users are root, vipd's user and those in more. Every path component must be
// owned by a trusted user and not be writable by others. The only exception is
// a sticky directory such as /tmp that is not itself inside one: anyone may
// write there, but only the owner may remove a file.
func (c permissionChecker) file(v value, path string, more ...uint32) {
	steps, err := resolvePath(path)
	if err != nil {
		c.refuse(v, "every directory in the path must be accessible", "%q cannot be accessed: %v", path, err)
		return
	}
	trusted := append([]uint32{0, c.uid}, more...)
	inSticky := false
	for _, s := range steps {
		foreign := !slices.Contains(trusted, s.uid)
		open := s.writableByOthers() && (inSticky || !s.sticky())
		inSticky = s.sticky() && s.writableByOthers()
		if (!foreign && !open) || c.reported[s.path] {
			continue
		}
		c.reported[s.path] = true
		what := fmt.Sprintf("%q could be changed by others than %s", path, names(trusted))
		if s.path == path {
			what += ": it"
		} else {
			what += fmt.Sprintf(": %q", s.path)
		}
		c.refuse(v, s.remedy(foreign, open), "%s belongs to %s and has mode %04o", what, userName(s.uid), s.bits)
	}
}

// remedy returns the commands that solve the problem.
func (s pathComponent) remedy(foreign, open bool) string {
	var commands []string
	if foreign && s.mode.Type() == fs.ModeSymlink {
		commands = append(commands, "chown -h root "+hint.Quote(s.path))
	} else if foreign {
		commands = append(commands, "chown root "+hint.Quote(s.path))
	}
	if open {
		commands = append(commands, "chmod go-w "+hint.Quote(s.path))
	}
	return strings.Join(commands, " && ")
}

// names lists the names of users, without duplicates.
func names(uids []uint32) string {
	uids = slices.Clone(uids)
	slices.Sort(uids)
	var all []string
	for _, uid := range slices.Compact(uids) {
		all = append(all, userName(uid))
	}
	return strings.Join(all, " and ")
}

func userName(uid uint32) string {
	if u, err := user.LookupId(strconv.FormatUint(uint64(uid), 10)); err == nil {
		return u.Username
	}
	return fmt.Sprintf("uid %d", uid)
}
