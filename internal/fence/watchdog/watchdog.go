// Package watchdog drives the kernel's watchdog, which resets the host unless it is fed in time. Package dirty decides
// when it is armed and fed; test/model/watchdog.pml has the rule.
//
// It uses no library: the interface is a few ioctls, and what matters is when the device is opened and closed.
//
// To arm a watchdog is to start its countdown, and to feed it is to restart that. Opening the device arms it. Closing
// it, also by the death of the process, feeds it once more and leaves it running, unless it was disarmed first.
package watchdog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// Settings is a group's watchdog; the zero value if it has none.
type Settings struct {
	Device  string        `json:"device"`
	Timeout time.Duration `json:"timeout"` // whole seconds
}

// lateFeed is the longest time from the look at the leases to a feed that leaves the device open.
const lateFeed = 500 * time.Millisecond

// Wait returns after how long a host that has lost its lease has stopped or is reset. The timeout counts twice, since
// the kernel feeds the watchdog once more when a frozen daemon is killed. Clocks may differ by a tenth.
func Wait(timeout time.Duration) time.Duration { return (2*timeout + lateFeed) * 11 / 10 }

// Note says that an instance of vipd has armed a device. It outlives the process, and not the boot.
type Note struct {
	Settings
	Actual time.Duration   `json:"actual"` // from a feed to the reset, at most; 0 unless it is armed for sure
	Runs   json.RawMessage `json:"runs"`   // what may run, for the next process
}

// Kernel is the operating system as one instance of vipd sees it; see [System].
type Kernel interface {
	// Check returns why the device is of no use to this instance, or nil. It does not open it.
	Check(device string) error
	// Open starts the watchdog, unless it is running.
	Open(device string) (File, error)
	// Load returns the note of this instance, or the zero value.
	Load() Note
	// Save fails if another instance has a note for the device.
	Save(Note) error
	// Remove deletes the note of this instance, if there is one.
	Remove() error
}

// File is an open device.
type File interface {
	// SetTimeout also feeds. It returns the longest time from a feed to the reset.
	SetTimeout(time.Duration) (time.Duration, error)
	// Feed restarts the countdown.
	Feed() error
	// Disarm stops the watchdog and closes the file. After a failure the file is still open.
	Disarm() error
	// Close feeds the watchdog, and leaves it running.
	Close() error
}

// Timer is the watchdog of one instance. It is not safe for concurrent use.
type Timer struct {
	host Kernel
	// note is the present state. Its Device is set from before the device is opened until it is known to be stopped.
	note Note
	file File // nil while the device is closed
}

// New continues from the note of an earlier process. The device is not opened: the death of each process that has the
// device open feeds the watchdog, so a series of crashes would never end in a reset.
func New(host Kernel) *Timer { return &Timer{host: host, note: host.Load()} }

// Note returns the present state; the zero value while the watchdog is disarmed.
func (t *Timer) Note() Note { return t.note }

// Arm starts the watchdog. After an error call Disarm.
func (t *Timer) Arm(s Settings) error {
	if err := t.host.Check(s.Device); err != nil {
		return err
	}
	// The note comes first. After a crash just behind the open, the next process would otherwise not know that it has
	// to disarm the device, and the host would be reset for nothing.
	if err := t.save(Note{Settings: s}); err != nil {
		return err
	}
	if err := t.open(); err != nil {
		t.note = Note{}
		return errors.Join(err, t.host.Remove())
	}
	actual, err := t.file.SetTimeout(s.Timeout)
	if err != nil {
		return err
	}
	// The note promises a reset only now, and with the timeout that the driver has accepted.
	return t.save(Note{Settings: s, Actual: actual})
}

// Keep stores what may run.
func (t *Timer) Keep(runs json.RawMessage) error {
	if string(runs) == string(t.note.Runs) {
		return nil
	}
	next := t.note
	next.Runs = runs
	return t.save(next)
}

func (t *Timer) save(n Note) error {
	if err := t.host.Save(n); err != nil {
		return err
	}
	// The memory follows the file, so that this process relies on nothing that the next process would not find.
	t.note = n
	return nil
}

func (t *Timer) open() (err error) {
	if t.file == nil {
		t.file, err = t.host.Open(t.note.Device)
	}
	return err
}

// Feed feeds the watchdog if leased says so, and returns that answer. After a feed that a stall has delayed, Feed
// closes the device, which uses up the kernel's extra feed at once.
func (t *Timer) Feed(leased func() bool) (bool, error) {
	// The time is taken before the leases are read. The process may be frozen at any point from there to the feed.
	began := time.Now()
	if !leased() {
		return false, nil
	}
	if err := t.open(); err != nil {
		return true, err
	}
	err := t.file.Feed()
	if time.Since(began) > lateFeed {
		t.Close()
	}
	return true, err
}

// Disarm stops the watchdog, if this instance has started it. Nothing may be guarded. After a failure, call Disarm
// again within the timeout: each attempt feeds. The device may then be stopped or not, so the note promises no reset.
func (t *Timer) Disarm() error {
	if t.note.Device == "" {
		return nil
	}
	// The note goes last. Without a note, the next process would not know that the device still runs.
	err := t.stop()
	if err == nil {
		err = t.host.Remove()
	}
	if err != nil {
		t.note = Note{Settings: t.note.Settings}
		_ = t.host.Save(t.note) // the first failure is the one to report
		return hint.Add(fmt.Errorf("disarm the watchdog: %w", err), cmp.Or(hint.Of(err),
			"vipd feeds it and tries again; if that does not help, see the kernel's log and reboot this host"))
	}
	t.note = Note{}
	return nil
}

// stop disarms the device. After a failure, stop feeds the watchdog, since nothing is guarded and a reset would be
// needless.
func (t *Timer) stop() error {
	if err := t.open(); err != nil {
		return err
	}
	err := t.file.Disarm()
	if err == nil {
		t.file = nil
	} else if t.file.Feed() != nil { // its driver may be gone
		t.Close()
	}
	return err
}

// Close leaves an armed watchdog running.
func (t *Timer) Close() {
	if t.file != nil {
		_ = t.file.Close() // the kernel reports nothing
		t.file = nil
	}
}
