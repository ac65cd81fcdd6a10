package mount

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// This file asks the kernel whether a block device is still in use. The mount table cannot tell: a file system lives on
// after a lazy unmount for as long as a file in it is open, and in each mount namespace that has a copy of the mount.

// Device is a block device of this host.
type Device struct {
	Path   string
	number uint64
}

// Device returns the block device that s mounts, if this host has it.
func (s Source) Device() (Device, bool) {
	s.What = devicePath(s.What)
	if !s.IsDevice() {
		return Device{}, false
	}
	return deviceAt(s.What)
}

// devicePath resolves the forms of fstab(5), and the options of mount(8) that the agent Filesystem takes, to udev's links.
func devicePath(what string) string {
	for prefix, kind := range map[string]string{
		"UUID=": "uuid", "-U": "uuid", "LABEL=": "label", "-L": "label", "PARTUUID=": "partuuid", "PARTLABEL=": "partlabel", "ID=": "id",
	} {
		if name, has := strings.CutPrefix(what, prefix); has {
			return "/dev/disk/by-" + kind + "/" + strings.NewReplacer(" ", `\x20`, "/", `\x2f`).Replace(strings.Trim(name, `"' `))
		}
	}
	return what
}

func deviceAt(path string) (Device, bool) {
	var file unix.Stat_t
	if !strings.HasPrefix(path, "/dev/") || unix.Stat(path, &file) != nil || file.Mode&unix.S_IFMT != unix.S_IFBLK {
		return Device{}, false
	}
	return Device{Path: path, number: file.Rdev}, true
}

// Same reports whether two paths lead to one device.
func (d Device) Same(other Device) bool { return d.number == other.number }

// id returns MAJOR:MINOR.
func (d Device) id() string { return fmt.Sprintf("%d:%d", unix.Major(d.number), unix.Minor(d.number)) }

// IsInUse reports whether the device is mounted anywhere, or otherwise claimed. A claim by a device on top of it, as of
// multipath, does not count: that lasts, and rules a mount out.
func (d Device) IsInUse() bool {
	if holders, _ := os.ReadDir("/sys/dev/block/" + d.id() + "/holders"); len(holders) > 0 {
		return false
	}
	const attempts = 3 // another call of this method claims it for a moment too
	for range attempts {
		fd, err := unix.Open(d.Path, unix.O_RDONLY|unix.O_EXCL|unix.O_NONBLOCK|unix.O_CLOEXEC, 0) // open(2), O_EXCL
		switch {
		case err == nil:
			_ = unix.Close(fd) // nothing was written
			return false
		case errors.Is(err, fs.ErrPermission):
			return d.hasFileSystem()
		case !errors.Is(err, unix.EBUSY):
			return false // such as a DRBD secondary, which cannot be mounted either
		}
		time.Sleep(5 * time.Millisecond)
	}
	return true
}

// hasFileSystem is for a process that may not open the device. ext4, XFS, Btrfs and F2FS have an entry in sysfs for as long
// as they are mounted anywhere.
func (d Device) hasFileSystem() bool {
	entries, _ := filepath.Glob("/sys/fs/*/" + d.kernelName()) // the pattern is valid
	return len(entries) > 0 || len(d.btrfsMembers()) > 0
}

func (d Device) kernelName() string {
	link, _ := os.Readlink("/sys/dev/block/" + d.id())
	if link == "" {
		return d.id() // which names nothing
	}
	return filepath.Base(link)
}

// btrfsMembers returns the IDs of all devices of the mounted Btrfs that d belongs to.
func (d Device) btrfsMembers() (ids []string) {
	own, _ := filepath.Glob("/sys/fs/btrfs/*/devices/" + d.kernelName())
	for _, entry := range own {
		files, _ := filepath.Glob(filepath.Dir(entry) + "/*/dev")
		for _, file := range files {
			id, _ := os.ReadFile(file)
			ids = append(ids, strings.TrimSpace(string(id)))
		}
	}
	return ids
}

// MountPoints returns where this process sees the device mounted.
func (d Device) MountPoints() (paths []string) {
	ids := append(d.btrfsMembers(), d.id())
	table, _ := os.ReadFile("/proc/self/mountinfo") // proc_pid_mountinfo(5)
	for line := range strings.Lines(string(table)) {
		ofMount, ofSystem, _ := strings.Cut(line, " - ")
		fields := strings.Fields(ofMount)
		system := strings.Fields(ofSystem)
		if len(fields) < 5 || len(system) < 2 {
			continue
		}
		id := fields[2]
		if source, exists := deviceAt(unescape(system[1])); exists { // Btrfs and FUSE have numbers of their own
			id = source.id()
		}
		if slices.Contains(ids, id) {
			paths = append(paths, unescape(fields[4]))
		}
	}
	return paths
}

// unescape resolves the octal escapes of the mount table.
func unescape(field string) string {
	if text, err := strconv.Unquote(`"` + strings.ReplaceAll(field, `"`, `\"`) + `"`); err == nil {
		return text
	}
	return field
}
