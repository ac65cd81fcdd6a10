package setup

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/google/renameio/v2"

	"github.com/vipd/vipd/deploy"
)

// file is the state of a configuration file.
type file struct {
	path    string
	exists  bool
	mode    fs.FileMode
	owner   owner
	content string // of a regular file
}

// owner is the user and the group of a file. The zero value stands for those of this process.
type owner struct {
	isKnown     bool
	user, group int
}

// forDaemon returns a file that only root and the group vipd can read, for a daemon that runs as another user.
func forDaemon(path string) file {
	return file{path: path, mode: 0o640, owner: groupOwner("vipd")}
}

// groupOwner returns root with that group. Without the group, or without the right to give it a file, the owner stays
// that of this process.
func groupOwner(name string) owner {
	group, err := user.LookupGroup(name)
	if err != nil || os.Geteuid() != 0 {
		return owner{}
	}
	id, _ := strconv.Atoi(group.Gid) // it is a number on Linux
	return owner{isKnown: true, group: id}
}

// private returns f, unless it is new or open to all users: an operator will add passwords to it.
func (f file) private() file {
	if f.exists && f.mode.Perm()&0o007 == 0 {
		return f
	}
	return forDaemon(f.path)
}

func readFile(path string) (file, error) {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return file{path: path}, nil
	}
	if err != nil {
		return file{}, err
	}
	stat := info.Sys().(*syscall.Stat_t)
	f := file{path: path, exists: true, mode: info.Mode(), owner: owner{true, int(stat.Uid), int(stat.Gid)}}
	if f.mode.IsRegular() {
		content, err := os.ReadFile(path)
		f.content = string(content)
		return f, err
	}
	return f, nil
}

// FlagsOf returns the flags that set up a host like the one that has this configuration file. It returns
// "" unless the file was generated and has not been edited since.
func FlagsOf(path string) string {
	f, _ := readFile(path) // without content there are no flags
	return flagsIn(f.content)
}

// HasExample reports whether a configuration file is an unedited example.
func HasExample(path string) bool {
	f, _ := readFile(path) // without content it is none
	return isExample(f.content)
}

// replaceable reports whether the file holds none of an operator's work.
func (f file) replaceable() bool {
	unedited := f.content == "" || isExample(f.content) || flagsIn(f.content) != ""
	return !f.exists || (f.mode.IsRegular() && unedited)
}

// isExample reports whether text is the example of this release or of an earlier one: an upgrade of the
// .deb leaves /etc/vipd alone.
func isExample(text string) bool {
	return text == deploy.Configuration || slices.Contains([]string{
		"e10cd08bc8188000d7307986a661e672920159ee98e717507bf98a112ae7302e", // 0.1.0
		"0e9ab2b7de63d48794b2919476bbe99ca8d9a74f5aa54aa2d32ebc6a8dd15922", // 0.2.0
		"7da45215a8b0886abf67fc7ef24922fbf2d8a463c05e457d8f57bce98ecd84b0", // 0.3.0
		"1fc49377d9bf51fae8948708b253f43bb27087c35cddefb1528eea4bc5b8b907", // 0.4.0 to 0.9.0
	}, fmt.Sprintf("%x", sha256.Sum256([]byte(text))))
}

// write replaces the content atomically and durably.
func (f file) write(text string) error {
	next, err := renameio.TempFile(filepath.Dir(f.path), f.path)
	if err != nil {
		return err
	}
	defer next.Cleanup() //nolint:errcheck // it fails only to remove a temporary file
	_, err = next.WriteString(text)
	if f.owner.isKnown {
		err = errors.Join(err, next.Chown(f.owner.user, f.owner.group))
	}
	if err := errors.Join(err, next.Chmod(f.mode.Perm())); err != nil {
		return err
	}
	if err := next.CloseAtomicallyReplace(); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(f.path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// restore puts back what f describes.
func (f file) restore() error {
	if f.exists {
		return f.write(f.content)
	}
	return os.RemoveAll(f.path)
}

// pruner returns a function that removes what has been added to dir by then, and dir itself if it is new.
func pruner(dir string) (func() error, error) {
	before, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return func() error { return os.RemoveAll(dir) }, nil
	}
	return func() error {
		after, err := os.ReadDir(dir)
		for _, entry := range after {
			if !slices.ContainsFunc(before, func(old fs.DirEntry) bool { return old.Name() == entry.Name() }) {
				err = errors.Join(err, os.RemoveAll(filepath.Join(dir, entry.Name())))
			}
		}
		return err
	}, err
}
