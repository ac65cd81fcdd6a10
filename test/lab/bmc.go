package lab

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// BMC is the management controller of a host: OpenIPMI's simulator, on a machine of its own on the lab's switch. Its
// user is vipd.
type BMC struct {
	Address netip.Addr
	Machine *Host
	dir     string
	cut     func() error

	mu   sync.Mutex
	cuts int
	err  error
}

const (
	bmcLAN = `name "bmc"
set_working_mc 0x20
startlan 1
  addr %s 623
  priv_limit admin
  allowed_auths_admin md5
  guid 0123456789abcdef0123456789abcdef
endlan
chassis_control "%s"
user 2 true "vipd" "%s" admin 10 md5
`
	bmcCommands = "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 1 1 0 0x80 0 0\nmc_enable 0x20\n"
	// The simulator calls this with "get power" or "set power 0". Like hardware, it reports off only once that is true.
	bmcChassis = `#!/bin/sh
cd "$(dirname "$0")"
case "$*" in
"get power") if [ -e off ]; then echo power:0; else echo power:1; fi ;;
"set power 0") : >requested ;;
*) echo "$*" >>unexpected; exit 1 ;;
esac
`
)

// StartBMC gives the host a BMC, which calls cut to switch the host off.
func (h *Host) StartBMC(address netip.Addr, password string, cut func() error) (*BMC, error) {
	machine, err := h.lab.Guest("bmc-"+h.Name, address)
	if err != nil {
		return nil, err
	}
	chassis, err1 := machine.WriteFile("chassis", bmcChassis, 0o755)
	lan, err2 := machine.WriteFile("lan.conf", fmt.Sprintf(bmcLAN, address, chassis, password), 0o600)
	commands, err3 := machine.WriteFile("commands", bmcCommands, 0o600)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	if _, err := machine.StartService(Service{Name: "ipmi_sim", Start: []string{"ipmi_sim", "-n", "-c", lan, "-f", commands, "-s", machine.Dir}}); err != nil {
		return nil, err
	}
	b := &BMC{Address: address, Machine: machine, dir: machine.Dir, cut: cut}
	ctx, stop := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() { b.serve(ctx) })
	h.lab.onClose(func() { stop(); serving.Wait() })
	return b, nil
}

func (b *BMC) serve(ctx context.Context) {
	for ; ctx.Err() == nil; Pause(ctx, 20*time.Millisecond) {
		if os.Remove(filepath.Join(b.dir, "requested")) != nil {
			continue
		}
		b.mu.Lock()
		b.cuts, b.err = b.cuts+1, errors.Join(b.err, b.Fail())
		b.mu.Unlock()
	}
}

// Fail switches the host off without a request, as a failure of its power supply does.
func (b *BMC) Fail() error {
	if err := b.cut(); err != nil {
		return err
	}
	return b.SetPower(false)
}

// SetPower sets what the BMC reports.
func (b *BMC) SetPower(on bool) error {
	if on {
		return os.RemoveAll(filepath.Join(b.dir, "off"))
	}
	return os.WriteFile(filepath.Join(b.dir, "off"), nil, 0o600)
}

// Cuts returns how often the BMC has switched its host off. Any other command, such as on or reset, is an error.
func (b *BMC) Cuts() (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if other, err := os.ReadFile(filepath.Join(b.dir, "unexpected")); err == nil {
		return b.cuts, fmt.Errorf("the BMC at %s was told: %s", b.Address, other)
	}
	return b.cuts, b.err
}
