package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// EvictCode puts the daemon under memory pressure until repair is called or the daemon restarts. Once per interval the
// kernel drops the program's code, so the daemon waits for the disk again and again. The program file must be the
// daemon's own: the kernel keeps code that other processes use too.
//
// A limit in a control group is no substitute. It counts the heap too, and without swap a daemon whose heap has grown to
// the limit stops altogether.
func (d *Daemon) EvictCode(interval time.Duration) (repair func() error, err error) {
	pid := d.PID()
	evict := func() error {
		if err := forgetCode(pid); err != nil && !d.died(pid) {
			return fmt.Errorf("evict the code of %s on %s: %w", d.service.Name, d.host.Name, err)
		}
		return nil
	}
	if err := evict(); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	var evicting errgroup.Group
	evicting.Go(func() (err error) {
		for err == nil && wait.Sleep(ctx, interval) && !d.died(pid) {
			err = evict()
		}
		return err
	})
	return func() error {
		stop()
		return evicting.Wait()
	}, nil
}

// forgetCode has the kernel take the code of a process out of memory.
func forgetCode(pid int) error {
	program, err := os.Open(fmt.Sprintf("/proc/%d/exe", pid))
	if err != nil {
		return err
	}
	defer program.Close()
	var disk unix.Statfs_t
	if err := errors.Join(program.Sync(), unix.Fstatfs(int(program.Fd()), &disk)); err != nil {
		return err
	}
	if disk.Type == unix.TMPFS_MAGIC {
		return hint.New("the program file is on a tmpfs, so its code can't leave the memory", "set TMPDIR to a directory on a disk")
	}
	name, err := os.Readlink(program.Name())
	if err != nil {
		return err
	}
	return pageOut(pid, name)
}

// pageOut takes the pages out of memory that a process has mapped from a file and can't change.
func pageOut(pid int, file string) error {
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	if err != nil {
		return err
	}
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	for line := range strings.Lines(string(maps)) {
		var from, to uintptr
		if _, err := fmt.Sscanf(line, "%x-%x r-", &from, &to); err != nil || !strings.HasSuffix(line, " "+file+"\n") {
			continue
		}
		part := [2]uintptr{from, to - from} // struct iovec, see process_madvise(2)
		_, _, errno := unix.Syscall6(unix.SYS_PROCESS_MADVISE, uintptr(fd), uintptr(unsafe.Pointer(&part)), 1, unix.MADV_PAGEOUT, 0, 0)
		if errno != 0 {
			return fmt.Errorf("page out the code of process %d: %w", pid, errno)
		}
	}
	return nil
}
