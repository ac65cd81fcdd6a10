package main

import (
	"context"
	"fmt"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// keepalived is the [manager] of the control, in its usual form: the program runs on all hosts, and a script checks
// that it does.
type keepalived struct {
	detect time.Duration // 0 for the default
}

const keepalivedFile = `
global_defs {
	script_user root
	enable_script_security
}
vrrp_script program {
	script "/usr/bin/systemctl is-active --quiet %s"
	interval 2
	timeout 30
	fall 3
}
vrrp_instance VI_1 {
	state BACKUP
	nopreempt
	interface eth0
	virtual_router_id 51
	priority %d
	advert_int %d
	virtual_ipaddress {
		%s/32
	}
	track_script {
		program
	}
}
`

func (keepalived) unit() string { return "keepalived" }

func (keepalived) files() map[string]string { return nil }

func (k keepalived) setUp(ctx context.Context, s *site) error {
	interval := max(1, int(k.detect.Seconds()/3)) // a backup takes over after three lost advertisements
	for i, host := range s.hosts {
		text := fmt.Sprintf(keepalivedFile, s.program.unit, 250-100*i, interval, vip)
		script := write("/etc/keepalived/keepalived.conf", text) + "systemctl start keepalived"
		if _, err := run(ctx, host, script); err != nil {
			return err
		}
	}
	return nil
}

func (keepalived) isWell(ctx context.Context, s *site) error {
	return s.everywhere(ctx, "systemctl is-active keepalived; systemctl is-active "+s.program.unit)
}

func (keepalived) watch(context.Context, *site, bool, <-chan struct{}) statusRecord {
	return statusRecord{} // keepalived has no status
}

func (keepalived) release(ctx context.Context, s *site) error {
	_, err := run(ctx, s.holder, "systemctl stop keepalived")
	return err
}

func (keepalived) rejoin(ctx context.Context, host *lab.System) error {
	_, err := run(ctx, host, "systemctl start keepalived")
	return err
}
