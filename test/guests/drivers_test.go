//go:build kernels

package guests

import (
	"strings"
	"time"
)

// refuses expects that `vipd check` fails after a change, and says why.
func (g *guest) refuses(change, want string) {
	if out := g.try(change + "; vipd check"); !strings.Contains(out, want) || strings.HasSuffix(out, "exit 0") {
		g.t.Errorf("after %q, want %q in:\n%s", change, want, out)
	}
}

func (g *guest) statusNames(text string) {
	g.t.Helper()
	g.eventually("the status says: "+text, func() bool { return strings.Contains(g.try("vipd status"), text) })
}

// checkNamesEachFlaw needs the guest with softdog.
func (g *guest) checkNamesEachFlaw() {
	g.other().hold()
	g.refuses("modprobe -r softdog", "does not exist")
	g.other().statusNames("does not exist")
	g.refuses("modprobe ib700wdt", "old driver")
	g.refuses("modprobe -r ib700wdt; modprobe softdog soft_noboot=1", "soft_noboot")
	g.refuses("modprobe -r softdog; modprobe softdog soft_reboot_cmd=warm", "soft_reboot_cmd")
	g.refuses("modprobe -r softdog; modprobe softdog nowayout=1", "nowayout")
	g.refuses("modprobe -r softdog; modprobe softdog; echo >/dev/watchdog", "RuntimeWatchdogSec")
	g.sh("echo V >/dev/watchdog; dmesg -c >/dev/null; vipd check")
}

func (g *guest) checkNamesEachFlawOfIPMI() {
	g.other().hold()
	g.refuses("cd "+g.settings+"; echo none >action", "action=reset")
	g.refuses("cd "+g.settings+"; echo reset >action; echo 1 >nowayout", "nowayout=0")
	g.sh("echo 0 >" + g.settings + "/nowayout; vipd check")
}

// checkRefusesAnOldMachineType boots the guest with iTCO as a machine that its watchdog does not reset.
func (g *guest) checkRefusesAnOldMachineType() {
	g.other().hold()
	g.cutPower()
	g.hardware = "-machine pc-q35-6.2"
	g.boot()
	g.other().statusNames("pc-q35-6.2")
	g.refuses("true", "i6300esb")
	g.sh("echo >/dev/watchdog; dmesg | grep 'heartbeat=30'")
	if time.Sleep(65 * time.Second); g.isOff() {
		g.t.Error("the watchdog has reset it, so the refusal is needless")
	}
}

// correctTheRecordedTimeout gives a new process the note of a release that took the timeout of iTCO at its word.
func (g *guest) correctTheRecordedTimeout() {
	const doubled = `grep -q '"actual":20000000000' ` + note
	g.hold()
	g.sh(doubled + " && pidof writer >/run/writer && sed -i s/20000000000/10000000000/g " + note + " && vipd restart")
	g.eventually("the timeout counts twice", func() bool { return g.try(doubled) == "exit 0" })
	g.sh(g.armed + " && pidof writer | cmp - /run/writer")
}

// failToDisarm sets nowayout on a running watchdog. Only a boot takes that back.
func (g *guest) failToDisarm() {
	g.hold()
	g.sh("echo 1 >" + attributes + "/nowayout && vipd transfer " + g.other().name)
	g.other().firstAck(time.Now())
	if time.Sleep(g.resetsAfter + timeout/2); g.isOff() {
		g.t.Fatal("a clean guest was reset")
	}
	g.other().statusNames("disarm the watchdog")
}
