package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/vipd/vipd/internal/hint"
)

const groupOtherBits = 0o077 // mode bits for the group and others

// checkDataDir rejects a path that is not a directory, or is not private to
// vipd's user. A missing directory is created at startup.
func (c permissionChecker) checkDataDir(v value, path string) {
	info, err := os.Stat(path)
	if errors.Is(err, syscall.ENOTDIR) || (err == nil && !info.IsDir()) {
		c.refuse(v, "name a directory that only vipd uses, or leave data_dir out", "%s is not a directory", quote(path))
		return
	}
	if err != nil {
		return
	}
	stat := info.Sys().(*syscall.Stat_t)
	dir := pathComponent{path: path, bits: stat.Mode & 0o7777, uid: stat.Uid}
	if !c.checkPrivate(v, dir, "if nothing else is in it, chmod 700 ") {
		return
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return // the daemon will report a better error
	}
	for _, entry := range entries {
		if s, err := lstat(filepath.Join(path, entry.Name())); err == nil && s.mode.IsRegular() {
			c.checkPrivate(v, s, "chmod 600 ")
		}
	}
}

// checkPrivate rejects a file or directory that users other than vipd's can
// access, and reports whether it passed.
func (c permissionChecker) checkPrivate(v value, s pathComponent, chmod string) bool {
	if s.uid == c.uid && s.bits&groupOtherBits == 0 {
		return true
	}
	advice := chmod + hint.Quote(s.path)
	switch {
	case s.uid != c.uid && c.uid != 0:
		advice = "check as the user who runs vipd: sudo vipd check"
	case s.uid != c.uid:
		advice += " && chown root " + hint.Quote(s.path)
	}
	c.refuse(v, advice, "%q must be accessible only to %s: it belongs to %s and has mode %04o", s.path, userName(c.uid), userName(s.uid), s.bits)
	return false
}

// checkSocketDir rejects a directory in which other users could replace vipd's
// socket. A missing directory is created at startup.
func (c permissionChecker) checkSocketDir(v value, socket string) {
	info, err := os.Stat(filepath.Dir(socket))
	if err != nil {
		return
	}
	stat := info.Sys().(*syscall.Stat_t)
	s := pathComponent{path: filepath.Dir(socket), mode: info.Mode(), bits: stat.Mode & 0o7777, uid: stat.Uid}
	if foreign := !slices.Contains([]uint32{0, c.uid}, s.uid); foreign || s.writableByOthers() {
		c.refuse(v, "use a directory that only vipd can write to, such as /run/vipd, or leave socket out",
			"others could put a socket of their own into %q: it belongs to %s and has mode %04o", s.path, userName(s.uid), s.bits)
	}
}
