package keepalived

import (
	"strings"
	"testing"
)

func TestAProcessIsNamedAfterItsProgram(t *testing.T) {
	for _, test := range []struct {
		lines, want string
		review      bool
	}{
		{`process ftpd`, "ftpd", false},
		{`process "Web Content"`, "Web Content", false},
		{`process /usr/sbin/ftpd`, "ftpd", true},
		{`process /usr/sbin/ftpd /etc/ftpd/site.conf`, "ftpd", true},
		{`process "/opt/my tools/ftpd" -d`, "ftpd", true},
		{`process "/usr/sbin/ftpd /etc/ftpd/site.conf"`, "ftpd", true},
		{`process "/usr/sbin/ftpd -d"`, "ftpd", true},
		{`process "ftpd -r /srv/"`, "ftpd", true},
		{`process "ftpd -d"`, "ftpd", true},
		{`process "ftpd site.conf"` + "\nfull_command", "ftpd", true},
		{`process "ftpd production-site.conf"`, "ftpd", true},
		{`process "nginx: master process /usr/sbin/nginx -c /etc/web.conf"`, "nginx", true},
	} {
		r := importTexts(t, "vrrp_track_process p {\n"+test.lines+"\n}\n"+instanceText("A", 100, "track_process { p }"))
		if file := oneLine(r.Files[0]) + " "; !strings.Contains(file, "process: "+test.want+" ") ||
			strings.Contains(file, "process: "+test.want+" -") {
			t.Errorf("%s: want the process %s in %s", test.lines, test.want, file)
		}
		if marked := strings.Contains(strings.Join(r.Todo, "\n"), "process: "+test.want+": "); marked != test.review {
			t.Errorf("%s: marked for review: %t, in %q", test.lines, marked, r.Todo)
		}
	}
}
