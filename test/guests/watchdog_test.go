//go:build kernels

package guests

import (
	"fmt"
	"testing"
	"time"
)

func TestWatchdog(t *testing.T) {
	s := newSite(t, softdog, i6300esb)
	s.run("check", s.guests[0].checkNamesEachFlaw)
	s.operateAndFail()
	s.run("failed disarm", s.guests[0].failToDisarm)
}

func TestBoardWatchdog(t *testing.T) {
	s := newSite(t, itco, ipmi)
	s.run("check", s.guests[1].checkNamesEachFlawOfIPMI)
	s.run("upgrade", s.guests[0].correctTheRecordedTimeout)
	s.operateAndFail()
	s.run("machine type", s.guests[0].checkRefusesAnOldMachineType)
}

func (s *site) operateAndFail() {
	for _, g := range s.guests {
		s.run("operations/"+g.dog, g.operate)
	}
	for _, f := range faults {
		for _, g := range s.guests {
			s.run(f.name+"/"+g.dog, func() { g.failOver(f) })
		}
	}
	s.t.Logf("%d records were acknowledged, and none is lost", s.checkDisk())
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
		late := fmt.Sprint((g.resetsAfter - 3*time.Second).Seconds())
		g.sh("touch /run/down; killall -STOP vipd; (sleep " + late + "; killall -KILL vipd) >/dev/null 2>&1 &")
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
	g.hold()
	g.sh(g.armed + " && vipd check && vipd restart && ! dmesg | grep -E 'did not stop|not stopping'")
	g.other().sh("! " + g.other().armed)
	for _, seconds := range []string{"15", "10"} {
		g.sh("sed -i 's/watchdog_timeout: ..s/watchdog_timeout: " + seconds + "s/' /etc/vipd/vipd.yaml && vipd reload")
		g.eventually("the timeout changes", func() bool {
			return g.try(g.armed+" && cat "+g.settings+"/timeout") == seconds+"\nexit 0"
		})
	}
	g.cutOff()
	time.Sleep(500 * time.Millisecond)
	g.host("ip link set " + g.name + " master br0")
	for _, signal := range []string{"TERM", "KILL"} { // init starts vipd again
		g.hold()
		g.sh("killall -" + signal + " vipd")
		time.Sleep(g.resetsAfter + timeout/2)
	}
	if g.isOff() || g.other().isOff() {
		g.t.Fatal("a guest was reset")
	}
	g.checkDisk()
}
