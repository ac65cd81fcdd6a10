package lab

import (
	"errors"
	"fmt"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// HoldLinks makes every program on this machine wait that asks the kernel to change or list links
// and addresses, until release is called or this process ends. The kernel itself does the same
// while it removes thousands of links (rtnl_lock).
//
// HoldLinks sends a request about a link (SIOCETHTOOL). The kernel reads the request while it holds
// the lock, from memory that is not available before release (userfaultfd(2)).
func (l *Lab) HoldLinks() (release func(), err error) {
	page := unix.Getpagesize()
	memory, err := unix.Mmap(-1, 0, 2*page, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil, fmt.Errorf("hold the links: %w", err)
	}
	request := memory[page-4:] // the first word is available: the kernel reads that word before it takes the lock
	*(*uint32)(unsafe.Pointer(&request[0])) = unix.ETHTOOL_GSTRINGS
	faults, err := withhold(memory[page:])
	if err != nil {
		return nil, errors.Join(fmt.Errorf("hold the links: %w", err), unix.Munmap(memory))
	}
	ended := make(chan struct{})
	thread(func() {
		defer close(ended)
		askEthtool(request)
	})
	release = func() {
		_ = unix.Close(faults) // from now on the memory is available
		<-ended
		_ = unix.Munmap(memory) // unmapping pages that this function has mapped does not fail
	}
	asks := []unix.PollFd{{Fd: int32(faults), Events: unix.POLLIN}}
	if n, err := unix.Poll(asks, 10_000); n != 1 || asks[0].Revents != unix.POLLIN {
		release()
		return nil, errors.Join(errors.New("hold the links: the kernel does not read the request"), err)
	}
	return release, nil
}

// withhold makes every reader of the memory wait until the descriptor is closed.
func withhold(memory []byte) (int, error) {
	const (
		apiVersion       = 0xaa
		uffdioAPI        = 0xc018aa3f
		uffdioRegister   = 0xc020aa00
		registerModeMiss = 1
	)
	fd, _, errno := unix.Syscall(unix.SYS_USERFAULTFD, unix.O_CLOEXEC|unix.O_NONBLOCK, 0, 0)
	if errno != 0 {
		return 0, fmt.Errorf("userfaultfd: %w", errno)
	}
	api := [3]uint64{apiVersion}
	register := [4]uint64{uint64(uintptr(unsafe.Pointer(&memory[0]))), uint64(len(memory)), registerModeMiss}
	_, _, errno = unix.Syscall(unix.SYS_IOCTL, fd, uffdioAPI, uintptr(unsafe.Pointer(&api)))
	if errno == 0 {
		_, _, errno = unix.Syscall(unix.SYS_IOCTL, fd, uffdioRegister, uintptr(unsafe.Pointer(&register)))
	}
	if errno != 0 {
		_ = unix.Close(int(fd))
		return 0, fmt.Errorf("userfaultfd: %w", errno)
	}
	return int(fd), nil
}

// askEthtool sends a request about lo. Signals are blocked, since a signal of the Go runtime would
// end the request.
func askEthtool(request []byte) {
	var all unix.Sigset_t
	for i := range all.Val {
		all.Val[i] = ^all.Val[i]
	}
	_ = unix.PthreadSigmask(unix.SIG_SETMASK, &all, nil) // the thread ends after this function
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return
	}
	defer unix.Close(socket)
	ifreq := struct {
		name [unix.IFNAMSIZ]byte
		data uintptr
		_    [16]byte
	}{name: [unix.IFNAMSIZ]byte{'l', 'o'}, data: uintptr(unsafe.Pointer(&request[0]))}
	_, _, _ = unix.Syscall(unix.SYS_IOCTL, uintptr(socket), unix.SIOCETHTOOL, uintptr(unsafe.Pointer(&ifreq)))
	runtime.KeepAlive(request)
}
