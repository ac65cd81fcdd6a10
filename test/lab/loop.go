package lab

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// firstLoop is far above the numbers of the machine's loop devices. Other programs take the lowest free device, so they
// get none of a lab's.
const firstLoop = 1000

func loopPath(number int) string { return "/dev/loop" + strconv.Itoa(number) }

// lockLoops opens the control device of loop(4). Until the caller closes it, no other lab adds or removes a device.
func lockLoops() (*os.File, error) {
	control, err := os.OpenFile("/dev/loop-control", os.O_RDWR, 0)
	if err != nil {
		return nil, hint.Add(err, "modprobe loop")
	}
	if err := unix.Flock(int(control.Fd()), unix.LOCK_EX); err != nil {
		return nil, errors.Join(err, control.Close())
	}
	return control, nil
}

// attachNewLoop adds a loop device for a file, and returns its number. The labs need more devices than a machine has.
// If a lab's process is killed, its reaper can only detach its devices. They are used again here, and removed afterwards.
func attachNewLoop(file string) (int, error) {
	control, err := lockLoops()
	if err != nil {
		return 0, err
	}
	defer control.Close()
	number := firstLoop
	for isAttached(number) {
		number++
	}
	if err := unix.IoctlSetInt(int(control.Fd()), unix.LOOP_CTL_ADD, number); err != nil && !errors.Is(err, unix.EEXIST) {
		return 0, fmt.Errorf("add %s: %w", loopPath(number), err)
	}
	if err := run("losetup", loopPath(number), file); err != nil {
		return 0, errors.Join(err, unix.IoctlSetInt(int(control.Fd()), unix.LOOP_CTL_REMOVE, number))
	}
	return number, nil
}

func isAttached(number int) bool {
	_, err := os.Stat(fmt.Sprintf("/sys/block/loop%d/loop", number))
	return err == nil
}

// removeLoop detaches and removes a loop device, as soon as nothing uses it.
func removeLoop(number int) error {
	control, err := lockLoops()
	if err != nil {
		return err
	}
	defer control.Close()
	if err := run("losetup", "--detach", loopPath(number)); err != nil {
		return err
	}
	return WaitFor(stopTimeout, func() (bool, error) {
		err := unix.IoctlSetInt(int(control.Fd()), unix.LOOP_CTL_REMOVE, number)
		if errors.Is(err, unix.EBUSY) {
			return false, nil
		}
		return true, err
	})
}
