//go:build integration

package lab

import (
	"testing"
)

// The unit app gets one fault after another. Each of the others has a peculiarity that is none.
func TestStandbyIsNotReadyIfItsSystemdShowsThatAUnitCannotStart(t *testing.T) {
	const idle = "[Service]\nExecStart=sleep infinity\n"
	const keys = "services: [app, lenient, jailed, web@80, srv-disk.mount, ondisk, lazy.socket]\n"
	const units = "etc/systemd/system/"
	s := newSiteWith(t, keys, map[string]string{
		units + "app.service":     idle,
		units + "lenient.service": idle + "ExecStartPre=-/usr/bin/removed\n[Unit]\nWants=removed.service\n",
		units + "jailed.service":  "[Service]\nBindPaths=/usr/bin:/usr/libexec\nExecStart=/usr/libexec/sleep infinity\n",
		units + "web@.service":    "[Service]\nExecStart=systemd-socket-activate --listen=80%i --accept true\n",
		units + "lazy.socket":     "[Socket]\nListenStream=8081\n",
		units + "lazy.service":    idle,
		units + "srv-disk.mount":  "[Mount]\nWhat=/usr/bin\nWhere=/srv/disk\nOptions=bind\n",
		units + "ondisk.service":  "[Service]\nExecStart=/srv/disk/sleep infinity\n",
	})
	says := func(text string) {
		t.Helper()
		for _, on := range []*System{s.vm1, s.vm2} {
			s.eventually(on, "vipd status | tr -s ' \\n' ' ' | grep -F '"+text+"'")
		}
	}
	override := func(lines string) {
		const dir = "/etc/systemd/system/app.service.d"
		s.run(s.vm2, "mkdir -p "+dir+" && printf '"+lines+"' >"+dir+"/fault.conf && systemctl daemon-reload")
	}
	const notReady = "next failover: NOT READY: "
	says("vm2 has never run the service")

	// Each fault follows the last directly, since only the first has to wait for the regular look.
	override(`[Unit]\nRequires=srv-www.mount\n`)
	says(notReady + "app.service cannot start on vm2: it requires srv-www.mount, which is not installed")
	override(`[Service]\nExecStart=\nExecStart=/opt/app/server\n`)
	says(notReady + "app.service cannot start on vm2: it needs /opt/app/server, which does not exist")
	override(`[Service]\nEnvironmentFile=/etc/default/app\n`)
	says("it needs /etc/default/app, which does not exist")
	s.run(s.vm2, "systemd-run --unit=other systemd-socket-activate --listen=8080 --accept true")
	override("")
	says(notReady + "web@80.service cannot start on vm2: another program listens on")
	s.eventually(s.vm1, "vipd status -o json | grep no_service")
	s.run(s.vm1, "vipd transfer vm2 2>&1 | grep 'would not serve'")
	s.run(s.vm2, "sed -i s/sleep/removed/ /"+units+"lazy.service && systemctl daemon-reload && systemctl stop other")
	says("lazy.socket cannot start on vm2: its dependency lazy.service needs removed")
	s.run(s.vm2, "sed -i s/removed/sleep/ /"+units+"lazy.service && systemctl daemon-reload")
	says("all is well")
	s.eventually(s.vm1, "! vipd status -o json | grep no_service")

	s.run(s.vm1, "vipd transfer vm2")
	says("vm1 last ran the service at")
}
