package keepalived

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/diag"
)

func hostWith(files map[string]string) ScriptHost {
	return ScriptHost{Read: func(path string) string { return files[path] }, VIPs: []netip.Addr{netip.MustParseAddr("10.0.0.9"), netip.MustParseAddr("fd00::9")}}
}

func scanText(text string) []ScriptFinding {
	return hostWith(map[string]string{"/etc/check": "#!/bin/sh\n" + text}).Scan("the command", []string{"/etc/check"})
}

func TestUsesOfKeepalivedAreFound(t *testing.T) {
	for want, scripts := range map[diag.KeepalivedUse][]string{
		diag.StopsKeepalived: {
			"systemctl stop keepalived", "[ -e /a ] || /bin/systemctl --no-block stop nginx keepalived.service", "sudo service keepalived stop",
			"/etc/init.d/keepalived stop", "/etc/rc.d/init.d/keepalived stop\r", "rc-service keepalived stop", "invoke-rc.d keepalived stop",
			"systemctl kill keepalived", "systemctl disable --now keepalived", "supervisorctl stop keepalived", "docker stop keepalived",
			"killall keepalived", "killall -9 -q keepalived", "pkill -f '^keepalived$'", "pkill -TERM -F /run/keepalived.pid",
			"kill $(cat /var/run/keepalived.pid)", "kill -9 `pidof keepalived`", "kill $(</run/keepalived/keepalived.pid)", "kill $PPID",
			"ps -ef | grep [k]eepalived | awk '{print $2}' | xargs kill", "cat /run/vrrp.pid | xargs kill -15",
			"F=/run/keepalived.pid\nkill $(cat \"$F\")", "p=$(pgrep keepalived | head -1)\nkill $p", "read -r p </run/keepalived.pid; kill $p",
			"S=keepalived\nif true; then systemctl stop ${S}.service; fi", "for s in nginx keepalived; do\n service $s stop\ndone",
			"systemctl stop ${UNIT:-keepalived}", "systemctl \\\n stop \\\n keepalived", "halt() { service keepalived stop; }",
			"echo down && systemctl stop keepalived # why", "echo down;pkill keepalived", "case $1 in\n FAULT) killall keepalived ;;\nesac",
			"sh -c 'sleep 1; systemctl stop keepalived' &", "LANG=C systemctl stop keepalived 2>&1 | logger", "start-stop-daemon --stop --name keepalived",
			`os.system("systemctl stop keepalived")`, `subprocess.run(["systemctl", "stop", "keepalived"])`, `echo "$(killall keepalived)"`,
		},
		diag.RestartsKeepalived: {"systemctl restart keepalived", "service keepalived restart"},
		diag.StartsKeepalived: {
			"systemctl start keepalived", "/usr/sbin/keepalived -D", "keepalived -f /etc/k.conf", "keepalived -D -S 0", "keepalived $OPTIONS",
			"cat <<E\nusage\nE\nkeepalived", "bash <<E\nsystemctl start keepalived\nE", "ssh vm2 <<'E'\nsystemctl start keepalived\nE",
			"cat <<E\n$(systemctl start keepalived)\nE", "n=$((1<<2))\nkeepalived -D", "# cat <<E\nkeepalived -D\nE", "cat <<<E\nkeepalived -D\nE",
			"echo 'a\nb'; keepalived -D", "echo it\\'s\nkeepalived -D\necho 'a'", "sh -c '\nsystemctl start keepalived\n'",
			"'''help\n'''\nos.system('/usr/sbin/keepalived start')", "cat <<E | sudo sh\nkeepalived -D\nE",
		},
		diag.ReloadsKeepalived: {"systemctl reload keepalived", "kill -HUP $(cat /run/keepalived.pid)"},
		diag.QueriesKeepalived: {
			"pidof keepalived", "n=`ps -C keepalived --no-header | wc -l`", "systemctl is-active -q keepalived", "killall -0 keepalived",
			"[ -f /var/run/keepalived.pid ]", "service keepalived status", "if pgrep -x keepalived >/dev/null; then :; fi",
		},
		diag.ReadsVRRPState: {
			"grep MASTER /tmp/keepalived.data", "kill -USR1 $(cat /run/keepalived.pid)", "journalctl -u keepalived | tail -1",
			"snmpget localhost KEEPALIVED-MIB::vrrpInstanceState.1",
		},
		diag.ReadsKeepalivedConf: {"sed -i s/100/90/ /etc/keepalived/keepalived.conf"},
	} {
		for _, text := range scripts {
			if found := scanText(text); !slices.ContainsFunc(found, func(f ScriptFinding) bool { return f.Use == want && f.Hint != "" }) {
				t.Errorf("%q: got %v, want use %d", text, found, want)
			}
		}
	}
}

func TestHarmlessMentionsAreNotFound(t *testing.T) {
	for _, text := range []string{
		"# systemctl stop keepalived", "true # killall keepalived", `echo "now stop keepalived; really"`, "logger -t keepalived service down",
		"systemctl stop nginx | logger -t keepalived", "systemctl stop nginx >>/var/log/keepalived.log",
		"touch /etc/keepalived/MASTER", "mkdir -p /var/log/keepalived",
		`M="keepalived service will stop"; echo $M | mail -s "keepalived stop" root`,
		"D=/etc/keepalived\nrm $D/MASTER; systemctl stop nginx", "kill $(cat /run/nginx.pid)",
		"cat <<E\nkeepalived has changed its state\nE", `log_msg "keepalived restart"`, "grep -q MASTER /tmp/keepalived.state", "chown keepalived /tmp/a",
		"cat <<END\n  up  start keepalived\n  down  stop keepalived\nEND", "cat >&2 <<-'E'\n\trun `systemctl stop keepalived`\n\tE",
		"mail root <<E\nrun \\`systemctl start keepalived\\`\nE", "echo \"usage:\n  up  start keepalived\n  down  stop keepalived\"",
		"USAGE='\n  down  stop keepalived\n'\necho $USAGE", "\"\"\"Helper.\n\ndown: stop keepalived\n\"\"\"", `usage "stop keepalived first"`,
		`parser.add_argument("--down", help="stop keepalived")`,
		"ip address | grep -w 10.0.0.9", "ip a | grep 10.0.0.9/32", "ip a | grep 110.0.0.9/24",
		"ip route add 10.0.0.0/24 dev eth0", "echo 10.0.0.9/24", "V=10.0.0.9/24; ping ${V%/*}",
	} {
		if found := scanText(text); len(found) > 0 {
			t.Errorf("%q: got %v", text, found)
		}
	}
}

func TestPrefixLengthsAreFound(t *testing.T) {
	for _, text := range []string{
		"ip -o address | grep -q ' 10.0.0.9/24 '", "V=10.0.0.9\nip a | grep $V/24", `ip a | grep '10\.0\.0\.9\/24'`, "ip -6 a | grep fd00:0::9/64",
		"V=10.0.0.9; L=24; ip addr del $V/$L dev eth0", "ip addr show eth0 | grep -c secondary",
	} {
		if found := scanText(text); len(found) != 1 || found[0].Code != diag.CodeScriptExpectsPrefix {
			t.Errorf("%q: got %v", text, found)
		}
	}
}

func TestSourcedAndCalledScriptsAreFollowed(t *testing.T) {
	for _, text := range []string{
		". /etc/k/lib", "source lib", `. "$(dirname "$0")/lib"`, `. ${0%/*}/lib`, "D=$(cd $(dirname $0) && pwd)\n. $D/lib", "bash /etc/k/lib",
		"/opt/stop || exit 1", "sudo /opt/stop", "./other.sh", "other.sh", "/etc/k/check; /etc/k/other.sh", ". /etc/k/names\nsystemctl stop $UNIT",
	} {
		h := hostWith(map[string]string{
			"/etc/k/check": "#!/bin/sh\n" + text, "/etc/k/lib": "\npkill keepalived", "/etc/k/other.sh": "/opt/stop", "/etc/k/names": "UNIT=keepalived",
			"/opt/stop": "#!/bin/sh\npkill keepalived",
		})
		found := h.Scan("the command", []string{"/etc/k/check"})
		if len(found) != 1 || !strings.HasSuffix(found[0].Subject, ":2") && !strings.HasSuffix(found[0].Subject, "check:3") {
			t.Errorf("%q: got %v", text, found)
		}
	}
}

func TestTheCommandItselfIsExamined(t *testing.T) {
	h := hostWith(map[string]string{"/opt/halt": "#!/bin/sh\nservice $1 stop", "/opt/plain": "killall keepalived", "/opt/binary": "\x7fELF\x00killall keepalived"})
	for command, want := range map[string]string{
		"/bin/systemctl,stop,keepalived": "it", "/bin/sh,-c,pidof nginx || killall keepalived": "it", "/opt/plain": "/opt/plain:1",
		`/bin/sh,-c,"${1}" "${2}",sh,/usr/bin/killall,keepalived`: "it", "/usr/bin/env,bash,/opt/plain": "/opt/plain:1",
		"/opt/halt,keepalived": "/opt/halt:2", "/opt/binary": "", "/usr/bin/grep,x,/opt/plain": "",
	} {
		got := ""
		for _, f := range h.Scan("it", strings.Split(command, ",")) {
			got += f.Subject
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}

func TestKeepalivedMayBeUsedWhileItBalances(t *testing.T) {
	h := hostWith(map[string]string{"/a": "killall keepalived\ngrep MASTER /tmp/keepalived.data"})
	h.Balances = true
	if found := h.Scan("it", []string{"/a"}); len(found) != 1 || found[0].Use != diag.ReadsVRRPState {
		t.Errorf("got %v", found)
	}
}

func FuzzScan(f *testing.F) {
	for _, text := range []string{"A=$A$A\nA=$A$A$A\n$A", "a | b || c && d; '", "\\", "|", "$(((", ". /etc/check"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if found := scanText(text); len(found) > maxFound {
			t.Errorf("%d findings", len(found))
		}
	})
}
