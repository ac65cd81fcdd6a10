package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// PowerSwitch is a fence device for all hosts of a lab. Its agent reaches it whatever is wrong with the network, and
// returns only when the host is off.
type PowerSwitch struct {
	Keys string // the line of vipd's configuration that uses it

	mu     sync.Mutex
	fenced []*Host
	err    error
}

// switchAgent is a fence agent whose plug is the directory of a host.
const switchAgent = `#!/bin/sh
while IFS== read -r name value; do
	case $name in action) action=$value ;; plug) plug=$value ;; esac
done
case $action in
metadata) echo '<resource-agent name="switch"><parameters><parameter name="plug"/></parameters></resource-agent>' ;;
status) [ ! -e "$plug/power.off" ] || exit 2 ;;
off) : >"$plug/power.cut"; until [ -e "$plug/power.off" ]; do sleep 0.01; done ;;
*) exit 1 ;;
esac
`

// StartPowerSwitch starts the device, which runs as long as the lab. timeout is for the key fencing.timeout.
func (l *Lab) StartPowerSwitch(timeout time.Duration) (*PowerSwitch, error) {
	agent, err := l.Client.WriteFile("fence_switch", switchAgent, 0o755)
	if err != nil {
		return nil, err
	}
	var targets []string
	for _, h := range l.Hosts {
		targets = append(targets, fmt.Sprintf("%s: {plug: %s}", h.Name, h.Dir))
	}
	p := &PowerSwitch{Keys: fmt.Sprintf("fencing: {agent: %s, timeout: %v, targets: {%s}}", agent, timeout, strings.Join(targets, ", "))}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; Pause(ctx, 10*time.Millisecond) {
			for _, h := range l.Hosts {
				p.serve(h)
			}
		}
	})
	l.onClose(func() { cancel(); running.Wait() })
	return p, nil
}

// serve switches the host off if an agent has asked for that.
func (p *PowerSwitch) serve(h *Host) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if os.Remove(filepath.Join(h.Dir, "power.cut")) != nil {
		return
	}
	p.fenced, p.err = append(p.fenced, h), errors.Join(p.err, h.Crash())
	h.losePower()
	_, err := h.WriteFile("power.off", "", 0o644)
	p.err = errors.Join(p.err, err)
}

// Fenced returns the target of each request so far, and what has gone wrong with the device.
func (p *PowerSwitch) Fenced() ([]*Host, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]*Host(nil), p.fenced...), p.err
}

// IsOff reports whether the device has switched the host off.
func (*PowerSwitch) IsOff(h *Host) bool {
	_, err := os.Stat(filepath.Join(h.Dir, "power.off"))
	return err == nil
}

// On boots a host, whether it is off or not, and heals the faults at its port.
func (p *PowerSwitch) On(h *Host) error {
	if err := os.RemoveAll(filepath.Join(h.Dir, "power.off")); err != nil {
		return err
	}
	return errors.Join(h.Reboot(), h.Heal())
}
