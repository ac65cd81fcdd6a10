package watchdog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// This file implements [Kernel] and [File] on Linux. The note is a file in /run, and so outlives the daemon and ends with
// the boot, just like an armed watchdog. The note also serves as the lock by which two instances of vipd keep from
// using the same device.

// System is the real [Kernel].
type System struct {
	Instance string // the path of its control socket
	Root     string // is put before /dev, /run, /sys and the like; only tests set it
	// Inherited returns the device that the previous process has passed on, once; otherwise nil. It may be nil.
	Inherited func() *os.File

	// open is the device that was opened last.
	open atomic.Pointer[os.File]
}

// The notes of all instances are in one directory, under the names of their devices.
const (
	noteDirectory = "/run/vipd"
	noteSuffix    = ".armed"
)

// storedNote is the content of a note's file.
type storedNote struct {
	Note
	// Instance is the [System.Instance] that owns the device.
	Instance string `json:"instance"`
}

func (s *System) notePath(name string) string {
	return s.Root + noteDirectory + "/" + name + noteSuffix
}

// readNote returns the note in a file, or the zero value if there is none.
func readNote(path string) (n storedNote) {
	text, _ := os.ReadFile(path)
	_ = json.Unmarshal(text, &n) // a note is replaced as a whole, so it is missing or intact
	return n
}

// own returns this instance's note and its path, which is empty if there is none.
func (s *System) own() (Note, string) {
	paths, _ := filepath.Glob(s.notePath("*")) // the pattern is valid
	for _, path := range paths {
		if n := readNote(path); n.Instance == s.Instance {
			return n.Note, path
		}
	}
	return Note{}, ""
}

// Load implements [Kernel]. A stored note may promise a reset sooner than the driver keeps to. Such a note
// matches no file's settings, so the device is armed and recorded again, as after a reload.
func (s *System) Load() Note {
	n, _ := s.own()
	if n.Actual > 0 && n.Actual < s.LatestReset(n.Settings) {
		n.Timeout = 0
	}
	return n
}

// Save implements [Kernel].
func (s *System) Save(n Note) error {
	_, path := s.own()
	place := os.Rename
	if path == "" {
		name, err := s.name(n.Device)
		if err != nil {
			return err
		}
		path = s.notePath(name)
		place = os.Link // which fails if another instance was quicker
	}
	text, _ := json.Marshal(storedNote{n, s.Instance}) // it has nothing that could fail
	// The note is written under another name and then moved into place, so that no reader sees a part of it.
	draft := fmt.Sprint(path, ".", os.Getpid())
	defer os.Remove(draft)
	err := os.MkdirAll(filepath.Dir(path), 0o755) //nolint:gosec // the mode of the unit's RuntimeDirectory=
	if err == nil {
		err = os.WriteFile(draft, text, 0o644) //nolint:gosec // `vipd check` reads it as any user
	}
	if err == nil {
		err = place(draft, path)
	}
	if errors.Is(err, fs.ErrExist) {
		return otherInstance(n.Device, readNote(path).Instance)
	} else if err != nil {
		return hint.Add(fmt.Errorf("note that the watchdog is armed: %w", err), "vipd must be able to write to "+noteDirectory)
	}
	return nil
}

// Remove implements [Kernel].
func (s *System) Remove() error {
	if _, path := s.own(); path != "" {
		return os.Remove(path)
	}
	return nil
}

// Open implements [Kernel].
func (s *System) Open(device string) (File, error) {
	var f *os.File
	// The inherited descriptor comes first. The kernel lets only one descriptor have the device, so another open would
	// fail.
	if s.Inherited != nil {
		f = s.Inherited()
	}
	if f == nil {
		var err error
		if f, err = os.OpenFile(s.Root+device, os.O_WRONLY, 0); errors.Is(err, unix.EBUSY) {
			return nil, s.inUse(device)
		} else if err != nil {
			return nil, denied(device, err)
		}
	}
	s.open.Store(f)
	if s.isLegacy(device) {
		return ipmiFile{file{f, device}}, nil
	}
	return file{f, device}, nil
}

// File returns the device that was opened last, for `vipd restart`. It may be closed by now, or nil.
func (s *System) File() *os.File { return s.open.Load() }

// file speaks the protocol of the kernel's Documentation/watchdog/watchdog-api.rst.
type file struct {
	*os.File
	device string
}

// ioctl makes a request of the driver.
func (f file) ioctl(request uintptr, argument unsafe.Pointer) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var errno unix.Errno
	if err := raw.Control(func(fd uintptr) { _, _, errno = unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(argument)) }); err != nil || errno == 0 {
		return err
	}
	return errno
}

// SetTimeout refuses a driver without the magic close feature. Such a driver stops at any close, and so would not reset
// a host whose daemon has crashed.
func (f file) SetTimeout(timeout time.Duration) (time.Duration, error) {
	var info unix.WatchdogInfo
	err := f.ioctl(unix.WDIOC_GETSUPPORT, unsafe.Pointer(&info)) //nolint:gosec // the type of the request
	if err != nil || info.Options&unix.WDIOF_MAGICCLOSE == 0 {
		return 0, stopsAtClose(f.device)
	}
	actual, err := setTimeout(f.exchange, f.device, timeout)
	return latestReset(unix.ByteSliceToString(info.Identity[:]), actual), err
}

func (f file) exchange(request uintptr, value int32) (int32, error) {
	err := f.ioctl(request, unsafe.Pointer(&value)) //nolint:gosec // the type of these requests
	return value, err
}

func (f file) Feed() error {
	_, err := f.Write([]byte{0})
	return err
}

// Disarm asks for the stop before the close, which would report no failure.
func (f file) Disarm() error {
	// "V" is the magic character, after which a close stops the watchdog.
	if _, err := f.WriteString("V"); err != nil {
		return err
	}
	if _, err := f.exchange(unix.WDIOC_SETOPTIONS, unix.WDIOS_DISABLECARD); err != nil && !errors.Is(err, unix.ENOTTY) {
		return err
	}
	return f.Close()
}
