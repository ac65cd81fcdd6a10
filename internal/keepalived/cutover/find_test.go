package cutover

import (
	"strings"
	"testing"
)

func TestFileIsTakenFromTheCommandLine(t *testing.T) {
	for options, want := range map[string]string{
		"--dont-fork -D":          defaultFile,
		"-f /etc/a.conf -p /a":    "/etc/a.conf",
		"-nlf/etc/a.conf":         "/etc/a.conf",
		"--use-file=/etc/a.conf":  "/etc/a.conf",
		"--use-file conf/../a -D": "/root/a",
	} {
		if got := fileOf(strings.Fields("/usr/sbin/keepalived "+options), "/root"); got != want {
			t.Errorf("%s: %s, want %s", options, got, want)
		}
	}
}

func TestServiceIsTakenFromTheControlGroup(t *testing.T) {
	for groups, want := range map[string]string{
		"0::/system.slice/keepalived.service":                                       "keepalived.service",
		"0::/system.slice/system-keepalived.slice/keepalived@a.service":             "keepalived@a.service",
		"2:cpu:/\n1:name=systemd:/system.slice/rc-local.service\n0::/":              "rc-local.service",
		"0::/user.slice/user-0.slice/session-1.scope":                               "",
		"0::/user.slice/user-0.slice/user@0.service/app.slice/gnome-shell.service":  "",
		"0::/system.slice/lxc.service/payload/system.slice/keepalived.service/rest": "keepalived.service",
	} {
		if got := serviceIn(groups); got != want {
			t.Errorf("%q: %q, want %q", groups, got, want)
		}
	}
}

func TestKeepalivedIsChosenByItsVIPsOrItsFile(t *testing.T) {
	var (
		ours       = Keepalived{PID: 1, VRRP: true, hasVIP: true, File: "/etc/a.conf"}
		packaged   = Keepalived{PID: 2, VRRP: true, File: defaultFile}
		other      = Keepalived{PID: 3, VRRP: true, File: "/etc/b.conf"}
		contained  = Keepalived{PID: 4, VRRP: true, File: defaultFile, inContainer: true}
		competitor = Keepalived{PID: 5, VRRP: true, hasVIP: true, inContainer: true}
	)
	const refused = -1
	for _, test := range []struct {
		running []Keepalived
		want    int
	}{
		{[]Keepalived{packaged, ours, other, contained}, ours.PID},
		{[]Keepalived{other, contained, packaged}, packaged.PID},
		{[]Keepalived{other, contained}, 0},
		{[]Keepalived{packaged, competitor}, refused},
		{[]Keepalived{ours, competitor}, refused},
	} {
		k, err := choose(test.running, defaultFile)
		if (err != nil) != (test.want == refused) || k.PID != max(0, test.want) {
			t.Errorf("%+v: %d, %v; want %d", test.running, k.PID, err, test.want)
		}
	}
}
