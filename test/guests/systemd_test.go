//go:build kernels

package guests

import (
	"strings"
	"testing"
	"time"
)

func TestSystemd(t *testing.T) {
	first, second := softdog, i6300esb
	first.manager, second.manager = "systemd", "systemd"
	s := newSite(t, first, second)
	s.run("clean reboot", s.guests[0].rebootCleanly)
	for _, g := range s.guests {
		s.run("reboot after a failed stop/"+g.dog, func() {
			g.failOver(fault{inject: func(g *guest) { g.sh("touch /run/fail"); g.reboot() }, resets: true})
		})
	}
	s.run("suspend", s.guests[0].stayAwake)
}

func (g *guest) reboot() { g.try("systemctl --no-block start reboot.target") } // it may end before it answers

func (g *guest) rebootCleanly() {
	g.hold()
	g.reboot()
	g.eventually("it reboots", g.isOff)
	g.host("grep -q 'reboot: Restarting system' " + g.name + ".log")
	g.boot()
	g.checkDisk()
}

// stayAwake puts a marker in the place of the suspend.
func (g *guest) stayAwake() {
	const suspend = "systemctl start suspend.target; ls /run/slept"
	g.hold()
	g.sh(`rm /lib/systemd/systemd-sleep && printf '#!/bin/sh\n>/run/slept\n' >/lib/systemd/systemd-sleep`)
	g.sh("chmod +x /lib/systemd/systemd-sleep")
	if out := g.try(suspend); strings.HasSuffix(out, "exit 0") {
		g.t.Fatalf("the holder has slept: %s", out)
	}
	g.firstAck(time.Now())
	g.other().hold()
	g.sh(suspend)
}
