package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// SharedDisk is a disk that several hosts see, for ext4. All hosts run on one kernel, which would give them one cache
// and one instance of the file system for one device. So each has a loop device of its own over the same file: it does
// not see what another has cached, and a second mount does the damage that it does on a SAN. The lab's reaper removes
// the devices.
type SharedDisk struct {
	hosts   []*Host
	devices map[*Host]string // such as loop3
	cutting sync.Mutex
}

// NewSharedDisk makes an empty disk for all hosts, in memory.
func (l *Lab) NewSharedDisk(mebibytes int64) (*SharedDisk, error) {
	dir := filepath.Join(l.Dir, "shared")
	image := filepath.Join(dir, "image")
	if err := errors.Join(os.Mkdir(dir, 0o700), unix.Mount("vipdlab", dir, "tmpfs", 0, "mode=700"),
		os.WriteFile(image, nil, 0o600), os.Truncate(image, mebibytes<<20)); err != nil {
		return nil, fmt.Errorf("make a shared disk: %w", err)
	}
	d := &SharedDisk{hosts: l.Hosts, devices: make(map[*Host]string)}
	for _, h := range l.Hosts {
		out, err := exec.Command("losetup", "--find", "--show", image).CombinedOutput()
		if err != nil {
			return nil, fmt.Errorf("attach the shared disk: %w: %s", err, out)
		}
		d.devices[h] = filepath.Base(strings.TrimSpace(string(out)))
	}
	return d, nil
}

// Number returns the major and minor number of a host's device, as in 7:3.
func (d *SharedDisk) Number(h *Host) (string, error) {
	number, err := os.ReadFile("/sys/block/" + d.devices[h] + "/dev")
	return strings.TrimSpace(string(number)), err
}

// isMounted asks the kernel, which also knows of mounts that are detached, or are left in some namespace.
func (d *SharedDisk) isMounted(h *Host) bool {
	_, err := os.Stat("/sys/fs/ext4/" + d.devices[h])
	return err == nil
}

// Mounted returns hosts that have the file system mounted at the same instant; none only if no host has.
func (d *SharedDisk) Mounted() (hosts []*Host) {
	for _, h := range d.hosts {
		if !d.isMounted(h) {
			continue
		}
		if len(hosts) > 0 && !d.isMounted(hosts[0]) { // it has moved between the two looks
			hosts = nil
		}
		hosts = append(hosts, h)
	}
	return hosts
}

// The ioctl that stops a file system, and its flag for writing neither data nor the journal (include/uapi/linux/ext4.h).
const (
	ext4Shutdown   = 0x8004587d
	ext4NoLogFlush = 2
)

// CutPower switches a system off. What it has not yet written to the disk, which it mounts at dir, is lost.
// [Host.Heal] and [Host.Reboot] start it again.
func (d *SharedDisk) CutPower(s *System, dir string) error {
	d.cutting.Lock()
	defer d.cutting.Unlock()
	err := errors.Join(s.Host.Crash(), s.Host.SignalAll(unix.SIGSTOP), d.dropCache(s, dir))
	return errors.Join(err, WaitFor(stopTimeout, func() (bool, error) {
		return !s.Running() && !d.isMounted(s.Host), s.Host.SignalAll(unix.SIGKILL)
	}))
}

// dropCache keeps the kernel from writing anything more for the system, as it would when the last process ends.
func (d *SharedDisk) dropCache(s *System, dir string) error {
	pid, err := s.first()
	if err != nil || !d.isMounted(s.Host) {
		return nil // it is off already
	}
	mount, err := os.Open(fmt.Sprintf("/proc/%d/root%s", pid, dir))
	if err != nil {
		return err
	}
	defer mount.Close()
	var found, device unix.Stat_t
	if err := errors.Join(unix.Fstat(int(mount.Fd()), &found), unix.Stat("/dev/"+d.devices[s.Host], &device)); err != nil || found.Dev != device.Rdev {
		return err // without an error, the system is in the middle of mounting or unmounting
	}
	return unix.IoctlSetPointerInt(int(mount.Fd()), ext4Shutdown, ext4NoLogFlush)
}
