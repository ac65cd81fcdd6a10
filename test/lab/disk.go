package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	fusefs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// Disk is a small file system for one host. Its writes can be made slow, fail or hang. The files
// are on a tmpfs of limited size, behind a FUSE file system that this process serves. As with real
// disks, a program that waits for a hanging disk can't be killed until the disk works again. When
// this process dies, calls to the disk fail.
type Disk struct {
	dir string // of the tmpfs

	mu      sync.Mutex
	fault   diskFault
	changed chan struct{} // closed when fault changes
}

// diskFault says what happens to write and fsync. With the zero value both work.
type diskFault struct {
	hangs bool
	fails bool
	delay time.Duration
}

// InstallDisk mounts a new empty disk at the directory name in the host's directory. The disk
// survives a reboot, and is removed with the lab.
func (h *Host) InstallDisk(name string, mebibytes int) (*Disk, error) {
	if _, err := os.Stat("/dev/fuse"); err != nil {
		return nil, hint.Add(err, "disks of the lab need FUSE: modprobe fuse")
	}
	d := &Disk{dir: filepath.Join(h.Dir, name+".disk"), changed: make(chan struct{})}
	files, at := filepath.Join(d.dir, "files"), filepath.Join(h.Dir, name)
	err := errors.Join(os.Mkdir(d.dir, 0o755), os.Mkdir(at, 0o755),
		unix.Mount("vipdlab", d.dir, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, fmt.Sprintf("size=%dm", mebibytes)))
	if err == nil {
		err = os.Mkdir(files, 0o700)
	}
	if err == nil {
		err = d.serve(files, at)
	}
	if err != nil {
		return nil, fmt.Errorf("install a disk on %s: %w", h.Name, err)
	}
	h.lab.onClose(d.Stop) // the reaper unmounts the disk, after it has ended the programs that use the disk
	return d, nil
}

// serve mounts the FUSE file system. The file system ends when it is unmounted.
func (d *Disk) serve(files, at string) error {
	loopback, err := fusefs.NewLoopbackRoot(files)
	if err != nil {
		return err
	}
	root := &diskNode{LoopbackNode: loopback.(*fusefs.LoopbackNode), disk: d}
	root.RootData.RootNode = root
	connection, err := connect(at)
	if err != nil {
		return err
	}
	if _, err := fusefs.Mount(connection, root, &fusefs.Options{DisableXAttrs: true}); err != nil {
		return err
	}
	return refusePoll(at)
}

// connect mounts a FUSE file system that no process serves yet, and returns the name under which
// go-fuse takes the connection. If go-fuse opened the connection itself, programs started later
// would inherit the connection. A program that waits for the disk would then keep the disk alive
// after the death of this process.
func connect(at string) (string, error) {
	fd, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return "", fmt.Errorf("open /dev/fuse: %w", err)
	}
	options := fmt.Sprintf("fd=%d,rootmode=%o,user_id=0,group_id=0", fd, unix.S_IFDIR)
	if err := unix.Mount("vipdlab", at, "fuse.lab", unix.MS_NOSUID|unix.MS_NODEV, options); err != nil {
		_ = unix.Close(fd)
		return "", fmt.Errorf("mount %s: %w", at, err)
	}
	return fmt.Sprintf("/dev/fd/%d", fd), nil
}

// refusePoll makes the kernel learn that files of the disk can't be polled. Otherwise Go's runtime
// would poll the files that it opens, and wait for an answer of this same process. go-fuse has a
// special file for that, but does not know where the disk is mounted.
func refusePoll(at string) error {
	fd, err := unix.Open(filepath.Join(at, ".go-fuse-epoll-hack"), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open a file of the new disk: %w", err)
	}
	_, err = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
	return errors.Join(err, unix.Close(fd))
}

// Slow delays each write and each fsync by delay.
func (d *Disk) Slow(delay time.Duration) { d.set(diskFault{delay: delay}) }

// Fail makes each write and each fsync fail with EIO.
func (d *Disk) Fail() { d.set(diskFault{fails: true}) }

// Hang makes each write and each fsync wait until Stop.
func (d *Disk) Hang() { d.set(diskFault{hangs: true}) }

// Stop makes the disk fast and reliable again. Waiting calls go on at once. Stop does not free
// space on a full disk.
func (d *Disk) Stop() { d.set(diskFault{}) }

func (d *Disk) set(f diskFault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = f
	close(d.changed)
	d.changed = make(chan struct{})
}

// Fill uses up all space on the disk.
func (d *Disk) Fill() error {
	f, err := os.Create(d.filler())
	if err != nil {
		return fmt.Errorf("fill a disk: %w", err)
	}
	defer f.Close()
	for block := make([]byte, 1<<16); err == nil; {
		_, err = f.Write(block)
	}
	if !errors.Is(err, unix.ENOSPC) {
		return fmt.Errorf("fill a disk: %w", err)
	}
	return nil
}

// Empty frees the space that Fill has used.
func (d *Disk) Empty() error {
	if err := os.Remove(d.filler()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("make room on a disk: %w", err)
	}
	return nil
}

func (d *Disk) filler() string { return filepath.Join(d.dir, "filler") }

// wait runs before every write and fsync.
func (d *Disk) wait() syscall.Errno {
	for {
		d.mu.Lock()
		f, changed := d.fault, d.changed
		d.mu.Unlock()
		switch {
		case f.fails:
			return syscall.EIO
		case f.hangs:
			<-changed
		case f.delay > 0:
			select {
			case <-changed:
			case <-time.After(f.delay):
			}
			return fusefs.OK
		default:
			return fusefs.OK
		}
	}
}

// diskNode is a file or directory of the disk.
type diskNode struct {
	*fusefs.LoopbackNode
	disk *Disk
}

func (n *diskNode) WrapChild(_ context.Context, child fusefs.InodeEmbedder) fusefs.InodeEmbedder {
	return &diskNode{LoopbackNode: child.(*fusefs.LoopbackNode), disk: n.disk}
}

func (n *diskNode) Open(ctx context.Context, flags uint32) (fusefs.FileHandle, uint32, syscall.Errno) {
	handle, kept, errno := n.LoopbackNode.Open(ctx, flags)
	return n.file(handle), kept, errno
}

func (n *diskNode) Create(ctx context.Context, name string, flags, mode uint32, out *fuse.EntryOut) (
	*fusefs.Inode, fusefs.FileHandle, uint32, syscall.Errno,
) {
	child, handle, kept, errno := n.LoopbackNode.Create(ctx, name, flags, mode, out)
	return child, n.file(handle), kept, errno
}

func (n *diskNode) file(handle fusefs.FileHandle) fusefs.FileHandle {
	if f, ok := handle.(*fusefs.LoopbackFile); ok {
		return &diskFile{LoopbackFile: f, disk: n.disk}
	}
	return nil // the file could not be opened
}

// diskFile is an open file of the disk.
type diskFile struct {
	*fusefs.LoopbackFile
	disk *Disk
}

func (f *diskFile) Write(ctx context.Context, data []byte, at int64) (uint32, syscall.Errno) {
	if errno := f.disk.wait(); errno != fusefs.OK {
		return 0, errno
	}
	return f.LoopbackFile.Write(ctx, data, at)
}

func (f *diskFile) Writev(ctx context.Context, data [][]byte, at int64) (uint32, syscall.Errno) {
	if errno := f.disk.wait(); errno != fusefs.OK {
		return 0, errno
	}
	return f.LoopbackFile.Writev(ctx, data, at)
}

func (f *diskFile) Fsync(ctx context.Context, flags uint32) syscall.Errno {
	if errno := f.disk.wait(); errno != fusefs.OK {
		return errno
	}
	return f.LoopbackFile.Fsync(ctx, flags)
}

// PassthroughFd makes the kernel send all writes through Write.
func (f *diskFile) PassthroughFd() (int, bool) { return 0, false }
