package watchdog

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// This file sets a watchdog's timeout. The driver may round it, and may have a pretimeout: an interrupt that comes some
// seconds before the reset.

// exchange is an ioctl that takes or returns a number.
type exchange func(request uintptr, value int32) (int32, error)

// setTimeout makes the driver do nothing before the timeout, and returns the timeout that it has then. A pretimeout may
// panic the kernel, so it is switched off. If the driver keeps it, the timeout is that much longer.
func setTimeout(call exchange, device string, timeout time.Duration) (time.Duration, error) {
	pretimeout := func() int32 {
		if seconds, err := call(unix.WDIOC_GETPRETIMEOUT, 0); err == nil {
			return seconds
		}
		return 0
	}
	if pretimeout() > 0 {
		_, _ = call(unix.WDIOC_SETPRETIMEOUT, 0) // it is read again below
	}
	wanted := int32(timeout / time.Second) //nolint:gosec // the file limits it
	seconds, err := call(unix.WDIOC_SETTIMEOUT, wanted)
	if early := pretimeout(); err == nil && early > 0 {
		seconds, err = call(unix.WDIOC_SETTIMEOUT, wanted+early)
	}
	if err != nil || seconds <= 0 {
		return 0, hint.New(fmt.Sprintf("the watchdog %s refuses a timeout of %v", device, timeout),
			"change fencing.watchdog_timeout, or use another watchdog")
	}
	return time.Duration(seconds) * time.Second, nil
}
