// Package watchdogtest is a kernel with one watchdog, for tests and the simulator.
package watchdogtest

import (
	"errors"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/fence/watchdog"
)

// Kernel behaves like Linux's watchdog core. Set its fields before its first use.
type Kernel struct {
	Step  time.Duration // the driver rounds a timeout up to a multiple of this; 0 if it does not
	Rate  float64       // of the watchdog's clock; 0 means 1
	Reset func()        // is called when the watchdog expires; may be nil

	mu      sync.Mutex
	timer   *time.Timer // nil while the watchdog is stopped
	timeout time.Duration
	open    *Process
	note    watchdog.Note
	fault   error
	stuck   error
	resets  int
}

// Process is the [watchdog.Kernel] of one process.
type Process struct {
	*Kernel
	// Before, if set, is called before each call that a stall can delay.
	Before func()
	dead   bool // guarded by the kernel's lock
}

// Start returns a new process.
func (k *Kernel) Start() *Process { return &Process{Kernel: k} }

// SetFault makes the device unusable for a new start, or usable again.
func (k *Kernel) SetFault(err error) { k.locked(func() { k.fault = err }) }

// SetStopFault makes each disarm fail, or succeed again.
func (k *Kernel) SetStopFault(err error) { k.locked(func() { k.stuck = err }) }

// State returns the timeout of the running watchdog, or 0, and how often it has expired.
func (k *Kernel) State() (timeout time.Duration, resets int) {
	k.locked(func() {
		resets = k.resets
		if k.timer != nil {
			timeout = k.timeout
		}
	})
	return timeout, resets
}

// PowerOff stops the watchdog, and loses the note.
func (k *Kernel) PowerOff() { k.locked(k.clear) }

func (k *Kernel) clear() {
	k.stop()
	if k.open != nil {
		k.open.dead = true
	}
	k.open = nil
	k.note = watchdog.Note{}
}

func (k *Kernel) locked(f func()) {
	k.mu.Lock()
	defer k.mu.Unlock()
	f()
}

func (k *Kernel) stop() {
	if k.timer != nil {
		k.timer.Stop()
		k.timer = nil
	}
}

func (k *Kernel) feed() {
	k.stop()
	timeout := k.timeout
	if k.Rate != 0 {
		timeout = time.Duration(float64(timeout) / k.Rate)
	}
	var timer *time.Timer
	timer = time.AfterFunc(timeout, func() {
		expired := false
		k.locked(func() {
			expired = k.timer == timer
			if expired {
				k.resets++
				k.clear()
			}
		})
		if expired && k.Reset != nil {
			k.Reset()
		}
	})
	k.timer = timer
}

var (
	errDead = errors.New("the process is dead")
	errBusy = errors.New("device or resource busy")
)

// call runs f under the lock, unless the process is dead.
func (p *Process) call(f func() error) (err error) {
	if p.Before != nil {
		p.Before()
	}
	p.locked(func() {
		err = errDead
		if !p.dead {
			err = f()
		}
	})
	return err
}

// Kill ends the process, which closes the device.
func (p *Process) Kill() {
	_ = p.Close()
	p.locked(func() { p.dead = true })
}

// Check implements [watchdog.Kernel].
func (p *Process) Check(string) error { return p.call(func() error { return p.fault }) }

// Open implements [watchdog.Kernel].
func (p *Process) Open(string) (watchdog.File, error) {
	err := p.call(func() error {
		if p.open != nil {
			return errBusy
		}
		p.open = p
		if p.timer == nil {
			p.timeout = time.Minute
			p.feed()
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return p, nil
}

// Load implements [watchdog.Kernel].
func (p *Process) Load() (n watchdog.Note) {
	p.locked(func() { n = p.note })
	return n
}

// Save implements [watchdog.Kernel].
func (p *Process) Save(n watchdog.Note) error {
	return p.call(func() error {
		p.note = n
		return nil
	})
}

// Remove implements [watchdog.Kernel].
func (p *Process) Remove() error { return p.Save(watchdog.Note{}) }

// SetTimeout implements [watchdog.File].
func (p *Process) SetTimeout(timeout time.Duration) (time.Duration, error) {
	if p.Step > 0 {
		timeout = (timeout + p.Step - 1).Truncate(p.Step)
	}
	return timeout, p.call(func() error {
		p.timeout = timeout
		p.feed()
		return nil
	})
}

// Feed implements [watchdog.File].
func (p *Process) Feed() error {
	return p.call(func() error {
		p.feed()
		return nil
	})
}

// Disarm implements [watchdog.File].
func (p *Process) Disarm() error {
	return p.call(func() error {
		if p.stuck == nil {
			p.stop()
			p.open = nil
		}
		return p.stuck
	})
}

// Close implements [watchdog.File]. No stall delays it, as test/model/watchdog.pml assumes.
func (p *Process) Close() error {
	p.locked(func() {
		if p.open == p {
			p.open = nil
			p.feed()
		}
	})
	return nil
}
