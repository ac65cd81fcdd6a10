//go:build kernels

package guests

import (
	"strings"
	"testing"
	"time"
)

func TestWatchdog(t *testing.T) {
	s := newSite(t)
	s.run("check", s.guests[0].checkNamesEachFlaw)
	for _, g := range s.guests {
		s.run("operations/"+g.dog, g.operate)
	}
	for _, f := range faults {
		for _, g := range s.guests {
			s.run(f.name+"/"+g.dog, func() { g.failOver(f) })
		}
	}
	t.Logf("%d records were acknowledged, and none is lost", s.checkDisk())
}

// fault hits the holder.
type fault struct {
	name   string
	inject func(*guest)
	resets bool
}

func (g *guest) cutOff() { g.host("ip link set " + g.name + " nomaster") }

var faults = []fault{
	{"frozen", func(g *guest) { g.sh("killall -STOP vipd") }, true},
	{"frozen and killed", func(g *guest) {
		g.sh("touch /run/down; killall -STOP vipd; (sleep 7; killall -KILL vipd) >/dev/null 2>&1 &")
	}, true},
	{"killed", func(g *guest) { g.sh("touch /run/down; killall -KILL vipd") }, true},
	{"partitioned", (*guest).cutOff, false},
	{"hung stop", func(g *guest) { g.sh("touch /run/hang"); g.cutOff() }, true},
	{"power cut", (*guest).cutPower, true},
}

// failOver checks that the other guest takes over, and never writes beside g.
func (g *guest) failOver(f fault) {
	g.hold()
	began := time.Now()
	f.inject(g)
	served := g.other().firstAck(began)
	if g.isOff() != f.resets || f.resets && g.ended.After(served) {
		g.t.Fatalf("%s is off: %t, want %t", g.name, g.isOff(), f.resets)
	}
	g.host("ip link set " + g.name + " master br0")
	off := "it stays on"
	if f.resets {
		off = "it is off after " + g.ended.Sub(began).Round(100*time.Millisecond).String()
		g.boot()
	}
	g.t.Logf("the successor writes after %s; %s", served.Sub(began).Round(100*time.Millisecond), off)
	g.checkDisk()
}

// operate does what must reset nobody.
func (g *guest) operate() {
	const armed = "grep -qx active /sys/class/watchdog/watchdog0/state"
	g.hold()
	g.sh(armed + " && vipd check && vipd restart && ! dmesg | grep 'did not stop'")
	g.other().sh("! " + armed)
	for _, seconds := range []string{"15", "10"} {
		g.sh("sed -i 's/watchdog_timeout: ..s/watchdog_timeout: " + seconds + "s/' /etc/vipd/vipd.yaml && vipd reload")
		g.eventually("the timeout changes", func() bool { return g.try(armed+" && cat /sys/class/watchdog/watchdog0/timeout") == seconds+"\nexit 0" })
	}
	g.cutOff()
	time.Sleep(500 * time.Millisecond)
	g.host("ip link set " + g.name + " master br0")
	for _, signal := range []string{"TERM", "KILL"} { // init starts vipd again
		g.hold()
		g.sh("killall -" + signal + " vipd")
		time.Sleep(timeout * 3 / 2)
	}
	if g.isOff() || g.other().isOff() {
		g.t.Fatal("a guest was reset")
	}
	g.checkDisk()
}

// checkNamesEachFlaw needs the guest with softdog.
func (g *guest) checkNamesEachFlaw() {
	g.other().hold()
	says := func(change, want string) {
		if out := g.try(change + "; vipd check"); !strings.Contains(out, want) || strings.HasSuffix(out, "exit 0") {
			g.t.Errorf("after %q, want %q in:\n%s", change, want, out)
		}
	}
	says("modprobe -r softdog", "does not exist")
	g.eventually("the status names it", func() bool { return strings.Contains(g.other().try("vipd status"), "does not exist") })
	says("modprobe softdog soft_noboot=1", "soft_noboot")
	says("modprobe -r softdog; modprobe softdog nowayout=1", "nowayout")
	says("modprobe -r softdog; modprobe softdog; echo >/dev/watchdog", "RuntimeWatchdogSec")
	g.sh("echo V >/dev/watchdog; dmesg -c >/dev/null; vipd check")
}
