package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	fusefs "github.com/hanwen/go-fuse/v2/fs"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// Drive is a block device with ext4 for one host, whose speed can be changed. Unlike a [Disk], it lies below the
// kernel's page cache, journal and request queue, so programs compete for it as for a real device, and also wait for it
// to read their own code. It is a loop device over a file that this process serves through FUSE.
//
// This process must not open or execute the files of a drive itself: a thread that waits for the drive can keep Go's
// runtime from serving the drive.
type Drive struct {
	Dir string // where the file system is mounted

	host   *Host
	medium *medium
	loop   int // the number of the loop device
}

// DriveImage is the content of new drives. Any number of them can share one.
type DriveImage []byte

// NewDriveImage makes a file system with a copy of the files in dir.
func NewDriveImage(dir string, mebibytes int) (DriveImage, error) {
	if err := need("mkfs.ext4", "e2fsprogs"); err != nil {
		return nil, err
	}
	file, err := os.CreateTemp("", "vipd-image-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	// Otherwise the kernel would initialize the file system in the background, during the test.
	const atOnce = "lazy_itable_init=0,lazy_journal_init=0"
	if err := run("mkfs.ext4", "-q", "-b", strconv.Itoa(mediumBlock), "-E", atOnce, "-d", dir, file.Name(), fmt.Sprintf("%dM", mebibytes)); err != nil {
		return nil, err
	}
	return os.ReadFile(file.Name())
}

// InstallDrive mounts the host's drive, which is fast at first. The drive is removed with the lab.
func (h *Host) InstallDrive(image DriveImage) (*Drive, error) {
	d := &Drive{Dir: filepath.Join(h.Dir, "drive"), host: h, medium: newMedium(image)}
	file, err := d.medium.serve(filepath.Join(h.Dir, "medium"))
	if err == nil {
		d.loop, err = attachNewLoop(file)
	}
	if err != nil {
		return nil, fmt.Errorf("install a drive on %s: %w", h.Name, err)
	}
	h.lab.onClose(d.remove)
	if err := os.Mkdir(d.Dir, 0o755); err != nil {
		return nil, err
	}
	return d, run("mount", "-t", "ext4", "-o", "noatime,errors=remount-ro", loopPath(d.loop), d.Dir)
}

// SetSpeed changes the speed, also for the requests that wait.
func (d *Drive) SetSpeed(s DriveSpeed) { d.medium.setSpeed(s) }

// Fill takes all free space, also the part that is reserved for root.
func (d *Drive) Fill() (free func() error, err error) {
	// fallocate is fast, but leaves some blocks. Others become free when the kernel has placed the delayed writes.
	const script = `fallocate -l "$(($(stat -f -c '%a * %S' "$0")))" "$0/filler"
while head -c 4096 /dev/zero >>"$0/filler"; do dd if=/dev/zero bs=4k >>"$0/filler"; sync "$0/filler"; done`
	free = func() error { return run("rm", filepath.Join(d.Dir, "filler")) }
	return free, run("sh", "-c", script, d.Dir)
}

// TurnReadOnly lets one write of the journal fail. The drive then works again, but ext4 stays read-only.
func (d *Drive) TurnReadOnly() error {
	d.SetSpeed(DriveSpeed{Failing: true})
	defer d.SetSpeed(DriveSpeed{})
	return run("sh", "-c", `touch "$0/lost"; sync -f "$0"; ! touch "$0/refused"`, d.Dir)
}

// remove takes the drive away while this process still serves it, so that the kernel logs no I/O errors. What fails here
// is left to the reaper.
func (d *Drive) remove() {
	d.SetSpeed(DriveSpeed{})
	d.host.losePower()
	_ = d.host.killAll()
	_ = run("umount", "--lazy", d.Dir)
	_ = os.Remove(d.Dir) // this also ends the copies of the mount in other mount namespaces
	_ = removeLoop(d.loop)
}

// serve mounts a directory whose only file is the medium, and returns the path of that file.
func (m *medium) serve(at string) (string, error) {
	const name = "image"
	if err := os.Mkdir(at, 0o700); err != nil {
		return "", err
	}
	connection, err := connect(at)
	if err != nil {
		return "", hint.Add(err, "drives of the lab need FUSE: modprobe fuse")
	}
	root := new(fusefs.Inode)
	options := &fusefs.Options{
		DisableXAttrs: true,
		OnAdd: func(ctx context.Context) {
			root.AddChild(name, root.NewPersistentInode(ctx, m, fusefs.StableAttr{Mode: unix.S_IFREG}), false)
		},
	}
	_, err = fusefs.Mount(connection, root, options)
	return filepath.Join(at, name), err
}
