package heartbeat

import (
	"context"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// This file has the timers that pace the heartbeat batches. An idle daemon does little else than wake for them, so the
// kind of timer decides its CPU time. A timer that fires late can cost a lease, but never extends one.

// Alarm creates a sleep function that blocks for a positive duration d or until
// ctx is done. That function must not be called concurrently.
type Alarm func(ctx context.Context) (wait func(d time.Duration))

// GoAlarm sleeps on a Go timer, which follows virtual time in simulations.
func GoAlarm(ctx context.Context) func(time.Duration) {
	timer := time.NewTimer(0)
	return func(d time.Duration) {
		timer.Reset(d)
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
}

// KernelAlarm sleeps on a timerfd (timerfd_create(2)), which wakes an idle
// process only once. A Go timer wakes the netpoller twice, because it waits in
// whole milliseconds, and wakes the sysmon thread too.
func KernelAlarm(ctx context.Context) func(time.Duration) {
	slow := GoAlarm(ctx)
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return slow // out of file descriptors
	}
	file := os.NewFile(uintptr(fd), "timer")
	context.AfterFunc(ctx, func() { _ = file.Close() })
	conn, err := file.SyscallConn()
	if err != nil {
		return slow
	}
	var (
		length  unix.ItimerSpec // of the present sleep
		started bool            // the timer is armed for the present sleep
	)
	// over is called once to arm the timer, and again when it fires. The file is never read, which saves a system call:
	// arming the timer resets it.
	over := func(fd uintptr) bool {
		if started {
			return true
		}
		started = true
		err = unix.TimerfdSettime(int(fd), 0, &length, nil)
		return err != nil
	}
	return func(d time.Duration) {
		length.Value = unix.NsecToTimespec(d.Nanoseconds())
		started = false
		if failed := conn.Read(over); failed != nil || err != nil {
			slow(d) // the file is closed or cannot be polled
		}
	}
}
