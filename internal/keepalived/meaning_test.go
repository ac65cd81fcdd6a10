package keepalived

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/drift"
)

// instanceText returns a vrrp_instance with the address 10.0.0.ID.
func instanceText(name string, id int, lines ...string) string {
	return fmt.Sprintf("vrrp_instance %s {\ninterface eth0\nvirtual_router_id %d\nvirtual_ipaddress { 10.0.0.%[2]d }\n%s\n}\n",
		name, id, strings.Join(lines, "\n"))
}

func scriptText(name string, lines ...string) string {
	return fmt.Sprintf("vrrp_script %s {\nscript /bin/%[1]s\n%s\n}\n", name, strings.Join(lines, "\n"))
}

// importTexts imports vm1.conf, vm2.conf, … for the hosts 10.0.0.1, 10.0.0.2, …, and validates the result.
func importTexts(t *testing.T, texts ...string) *Result {
	t.Helper()
	var hosts []Host
	for i, text := range texts {
		hosts = append(hosts, Host{Input{fmt.Sprintf("vm%d.conf", i+1), []byte(text)}, fmt.Sprintf("10.0.0.%d", i+1)})
	}
	r, err := Import(hosts, Options{Read: Files})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range r.Files {
		if _, err := config.Vet("-", strings.NewReader(f.Text)); err != nil {
			t.Fatalf("%v\n%s", err, f.Text)
		}
	}
	return r
}

var placeComment = regexp.MustCompile(` # \S+:\d+`)

// oneLine returns a file without its comments on places, with each run of white space as one blank.
func oneLine(f File) string {
	return strings.Join(strings.Fields(placeComment.ReplaceAllString(f.Text, "")), " ")
}

func TestTheMeaningIsKeptOrTheLineIsMarked(t *testing.T) {
	const sync = "vrrp_sync_group G {\ngroup { A B }\n%s\n}\n"
	for _, test := range []struct {
		name, text string
		has, lacks string // in the file of vm1
		todo       string // in Result.Todo; empty: nothing is there
	}{
		{
			name: "a check without a weight releases the VIP", text: scriptText("a") + instanceText("A", 100, "track_script { a }"),
			has: "all_unhealthy: release",
		}, {
			name: "instances with different checks stay apart",
			text: scriptText("a") + scriptText("b") + instanceText("A", 100, "track_script { a }") + instanceText("B", 101, "track_script { b }"),
			has:  "script: /bin/a script_umask: '0177' B: priority: 100",
		}, {
			name: "instances that preempt differently stay apart", text: instanceText("A", 100, "nopreempt") + instanceText("B", 101),
			has: "preempt: false B:",
		}, {
			name: "instances on different interfaces stay apart", text: instanceText("A", 100) + instanceText("B", 101, "interface eth1"),
			has: "B: priority: 100 vip: interface: eth1",
		}, {
			name: "instances that behave alike are merged", text: instanceText("A", 100) + instanceText("B", 101),
			has: "- 10.0.0.100 - 10.0.0.101", lacks: "groups",
		}, {
			name: "a weighted check of what notify_backup stops is exclusive",
			text: "vrrp_script a {\nscript \"pgrep -x nginx\"\nweight 2\n}\n" +
				instanceText("A", 100, "track_script { a }", `notify_backup "/bin/systemctl stop nginx"`),
			has: "exclusive: true",
		}, {
			name: "what notify_master starts may run on all hosts",
			text: "vrrp_script a {\nscript \"pgrep -x nginx\"\nweight 2\n}\n" +
				instanceText("A", 100, "track_script { a }", `notify_master "/bin/systemctl start nginx"`),
			lacks: "exclusive",
		}, {
			name: "a script for a split brain has a replacement", text: instanceText("A", 100, "notify_master_rx_lower_pri /bin/route"),
			todo: "cloud.script",
		}, {
			name: "weights are kept", text: scriptText("a", "weight 20") + scriptText("b", "weight 9") + instanceText("A", 100, "track_script {\na\nb weight -5\n}"),
			has: "weight: 20 - name: b script: /bin/b weight: -5", lacks: "all_unhealthy",
		}, {
			name: "reverse negates the script", text: scriptText("a", "weight 20 reverse", "fall 3") + instanceText("A", 100, "track_script { a }"),
			has: `[/bin/sh, -c, '! "$@"', sh, /bin/a] rise: 3 weight: -20`,
		}, {
			name: "MASTER without a priority owns the address", text: scriptText("a", "weight -9") + instanceText("A", 100, "state MASTER", "track_script { a }"),
			has: "priority: 254", lacks: "checks", todo: "at priority 255",
		}, {
			name: "MASTER overrides nopreempt", text: instanceText("A", 100, "state MASTER", "priority 100", "nopreempt", "preempt_delay 9"),
			has: "preempt: true preempt_delay: 0s",
		}, {
			name: "master in lower case is BACKUP", text: instanceText("A", 100, "state master", "nopreempt"),
			has: "preempt: false",
		}, {
			name:  "a weighted script in an instance of a sync group is ignored",
			text:  scriptText("a", "weight -9") + fmt.Sprintf(sync, "") + instanceText("A", 100, "track_script { a }") + instanceText("B", 101),
			lacks: "checks", todo: "sync group",
		}, {
			name: "a weighted script of a sync group counts",
			text: scriptText("a", "weight -9") + fmt.Sprintf(sync, "track_script { a }") + instanceText("A", 100) + instanceText("B", 101),
			has:  "weight: -9",
		}, {
			name: "the script of a sync group gets GROUP", text: fmt.Sprintf(sync, "notify /bin/n") + instanceText("A", 100) + instanceText("B", 101),
			has: `"${1}" GROUP G "$state" 0`,
		}, {
			name: "the script of an instance gets its name", text: instanceText("A", 100, "notify /bin/n", "notify /bin/second"),
			has: "notify: /bin/n instance: A", lacks: "second",
		}, {
			name: "a script that is defined too late is ignored", text: instanceText("A", 100, "track_script { a }") + scriptText("a"),
			lacks: "checks", todo: "further down",
		}, {
			name: "arguments are text", text: scriptText("a", `script "/bin/a -p$x h;c $(id)"`) + instanceText("A", 100, "track_script { a }"),
			has: "script: [/bin/a, -p$x, h;c, $(id)]", todo: "$(id) is an argument",
		}, {
			name: "words outside the quotes are no arguments", text: scriptText("a", "script /bin/a extra") + instanceText("A", 100, "track_script { a }"),
			lacks: "extra", todo: `without "extra"`,
		}, {
			name: "the word after a notify command is a user", text: instanceText("A", 100, "notify_master /bin/n start"),
			has: "master: /bin/n ignore_failure: true detach: true stop_last: true user: start", todo: `"start" as a user`,
		}, {
			name: "pgrep matches a part of a name", text: scriptText("a", `script "pgrep cache"`) + instanceText("A", 100, "track_script { a }"),
			has: "script: /usr/bin/env pgrep cache",
		}, {
			name: "lines for hosts", text: instanceText("A", 100, "priority 100", "@vm1 priority 150", "@^vm1 nopreempt"),
			has: "priority: 150", lacks: "preempt: false",
		}, {
			name: "lines for an unknown host", text: instanceText("A", 100, "@lb1 priority 150"),
			has: "priority: 100", todo: "lb1.conf",
		}, {
			name: "a brace in the password ends the instance early", text: instanceText("A", 100, "authentication {\nauth_pass hun}ter2\n}", "priority 150"),
			has: "priority: 100", todo: "wrong block",
		}, {
			name: "an address of the other family is ignored", text: instanceText("A", 100, "virtual_ipaddress { fd00::1 }", "virtual_ipaddress_excluded { fd00::2 }"),
			has: "fd00::2", lacks: "fd00::1", todo: "other family",
		}, {
			name: "dont_track_primary", text: instanceText("A", 100, "dont_track_primary"),
			has: "{address: 10.0.0.100, track_carrier: false}",
		}, {
			name: "no_track", text: instanceText("A", 100, "virtual_ipaddress { 10.1.0.1 dev eth1 no_track }"),
			has: "- 10.0.0.100 - {address: 10.1.0.1, interface: eth1, track_carrier: false}",
		}, {
			name: "the interface of the instance is tracked without a VIP", text: "vrrp_instance A {\ninterface eth0\nvirtual_ipaddress { 10.1.0.1 dev eth1 }\n}",
			has: "link: eth0",
		}, {
			name: "garp_master_refresh",
			text: "global_defs { vrrp_garp_master_refresh 60 }\n" + instanceText("A", 100) +
				instanceText("B", 101, "garp_master_refresh 5"),
			has: "announce_interval: 5s",
		}, {
			name: "routes and rules", text: instanceText("A", 100, "virtual_routes { 10.9.0.0/16 via 10.0.0.9 table 7 }", "virtual_rules { from 10.0.0.100 table 7 }"),
			has: "routes: - 10.9.0.0/16 via 10.0.0.9 table 7 rules: - from 10.0.0.100 table 7",
		}, {
			name: "a route that vipd cannot set", text: instanceText("A", 100, "virtual_routes { 10.9.0.0/16 via 10.0.0.9 congctl bbr }"),
			lacks: "routes", todo: "congctl",
		}, {
			name: "no address", text: "vrrp_instance A {\ninterface eth0\nnotify_master /bin/n\n}",
			has: "addresses: none", todo: "protects nothing",
		}, {
			name: "use_vmac", text: instanceText("A", 100, "use_vmac", "virtual_ipaddress { 10.0.0.7 dev vrrp.100 }"),
			has: "- 10.0.0.100 - 10.0.0.7", todo: "virtual MAC",
		}, {
			name: "a lost check", text: instanceText("A", 100, "track_bfd { peer }"),
			lacks: "checks", todo: "check is lost",
		}, {
			name: "a real server whose failure stops keepalived",
			text: instanceText("A", 100) + "virtual_server 10.0.0.100 3306 {\nreal_server 10.0.0.1 3306 {\nnotify_down /bin/n\nTCP_CHECK {\n}\n}\n}",
			has:  "all_unhealthy: release checks: - name: lvs process: keepalived", todo: "vipd cutover",
		}, {
			name: "a firewall mark with direct routing", text: instanceText("A", 100) + "virtual_server fwmark 1 {\nlb_kind DR\nreal_server 10.0.0.50 {\n}\n}",
			has: "forward: false", todo: "vipd cutover",
		}, {
			name: "a failing notify script moves nothing", text: instanceText("A", 100, "notify_master /bin/n"),
			has: "ignore_failure: true",
		}, {
			name: "the VIP moves before a script runs", text: instanceText("A", 100, "notify_fault /bin/n"),
			has: "stop_last: true",
		}, {
			name: "the stop script runs after the replacement for a stop",
			text: instanceText("A", 100, `notify_backup "/bin/systemctl stop keepalived"`, "notify_stop /bin/demote"),
			has:  `fault: [/bin/sh, -c, 'if [ -e /run/vipd.stopped ]; then "${1}"; else true; fi', sh, /bin/demote]`, todo: "this notify_stop",
		}, {
			name: "notify gets another state after that replacement",
			text: instanceText("A", 100, `notify_backup "/bin/systemctl stop keepalived"`, "notify /bin/n"),
			todo: "FAULT instead of STOP",
		}, {
			name: "a check whose runs would overlap",
			text: scriptText("a", "interval 1", "timeout 2", "fall 3") + instanceText("A", 100, "track_script { a }"),
			todo: "fails after 6s, and under keepalived 2.2.7 after 4s",
		}, {
			name: "a quick instance beside a slow one", text: instanceText("A", 100, "advert_int 1") + instanceText("B", 101, "advert_int 5"),
			has: "detect: 15s", todo: "after 15s instead of 3s",
		}, {
			name: "a remark after a notify command is a user", text: instanceText("A", 100, "notify_master /bin/n //主"),
			lacks: "hooks", todo: "as a user",
		}, {
			name: "remarks after //", text: instanceText("A", 100, "// 主机（一）", "priority 150 //优先级，勿改", "virtual_ipaddress { // 地址\n10.0.0.7 //dev\n}"),
			has: "priority: 150",
		}, {
			name: "a space that is none", text: instanceText("A", 100, "\u00a0nopreempt"),
			has: "preempt: true", todo: "U+00A0",
		}, {
			name: "a file that ends within a list", text: "vrrp_instance A {\nvirtual_ipaddress {\n10.0.0.100",
			has: "10.0.0.100", todo: "is the file complete",
		}, {
			name: "a line without an address", text: instanceText("A", 100, "virtual_ipaddress { 10.0.0.256 }"),
			has: "10.0.0.100", todo: "not an IP address",
		}, {
			name: "a subnet's own address", text: instanceText("A", 100, "virtual_ipaddress {\n10.1.0.0/24\n10.2.0.255/24\n10.3.0.1/0\n10.4.0.1/24 noprefixroute\n}"),
			has: "- 10.1.0.0 - 10.2.0.255 - 10.3.0.1 - 10.4.0.1 ", todo: "without the prefix length",
		}, {
			name: "no interface", text: "vrrp_instance A {\nvirtual_ipaddress { 10.1.0.1 }\n}",
			has: "interface: eth0 addresses: - 10.1.0.1 ",
		}, {
			name: "the delays of a process", text: "vrrp_track_process p {\nprocess p\ndelay 6\nfork_delay 0.5\n}\n" + instanceText("A", 100, "track_process { p }"),
			has: "process: p fall: 7 rise: 2",
		}, {
			name: "a long delay of a process", text: "vrrp_track_process p {\nprocess p\nterminate_delay 300\n}\n" + instanceText("A", 100, "track_process { p }"),
			has: "interval: 4s fall: 76", lacks: "rise",
		}, {
			name: "a file with a weight", text: "track_file f {\nfile /run/f\n}\n" + instanceText("A", 100, "track_file { f weight 20 }"),
			has: `-c, 'grep -qs`, todo: "counts as 1",
		}, {
			name: "the rate of a garp_group",
			text: "global_defs { vrrp_garp_interval 0.5 }\ngarp_group {\ngarp_interval 0.1\ngna_interval 1\ninterface eth0\n}\n" +
				instanceText("A", 100),
			has: "announce_rate: 10 ",
		}, {
			name: "mail", text: "global_defs {\nnotification_email {\na@example.org\n\"B B\" <b@example.org>\n-oQ@x\n" +
				"}\nnotification_email_from k@example.org\nsmtp_server ::1\n}\n" +
				instanceText("A", 100, "smtp_alert"),
			has: "hooks: event: /usr/share/vipd/event-mail.sh -f k@example.org a@example.org b@example.org", lacks: "-oQ", todo: "sendmail",
		}, {
			name: "mail that an instance turns off",
			text: "global_defs {\nnotification_email { root }\nsmtp_server ::1\nsmtp_alert\n}\n" +
				instanceText("A", 100, "smtp_alert off"),
			lacks: "hooks",
		}, {
			name: "a command that stops keepalived", text: instanceText("A", 100, `notify_fault "/bin/systemctl stop keepalived"`),
			has: "all_unhealthy: release checks: - name: stopped file: {path: /run/vipd.stopped, absent: true}", todo: "touch /run/vipd.stopped",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := importTexts(t, test.text, test.text, test.text)
			file, todo := oneLine(r.Files[0]), strings.Join(slices.DeleteFunc(r.Todo, announcesChecks), "\n")
			if !strings.Contains(file, test.has) || test.lacks != "" && strings.Contains(file, test.lacks) {
				t.Errorf("want %q and not %q in\n%s", test.has, test.lacks, file)
			}
			if !strings.Contains(todo, test.todo) || test.todo == "" && todo != "" {
				t.Errorf("want %q in the list to review:\n%s", test.todo, todo)
			}
			if report := fmt.Sprint(r.Lines, todo); strings.Contains(report, "ter2") {
				t.Errorf("the report has a part of the password:\n%s", report)
			}
		})
	}
}

// A host is its state, its priority and any further keyword. In the result, + marks a host that preempts, and ! a
// report that needs a review.
func TestImportKeepsTheOrderOfTheHostsAndAddsNoFailback(t *testing.T) {
	for have, want := range map[string]string{
		"MASTER 150, BACKUP 100":                     "150+ 100+",
		"BACKUP 100, MASTER 100, BACKUP 100":         "100+ 101 100+",
		"MASTER 100 nopreempt, BACKUP 100 nopreempt": "101 100",
		"BACKUP 100, BACKUP 100":                     "100+ 100+",
		"BACKUP 254, MASTER 255, BACKUP 253":         "253+ 254+ 252+",
		"MASTER 255, BACKUP 255":                     "254 253+ !",
		"MASTER 90, BACKUP 100":                      "90+ 100+",
		"MASTER 90, BACKUP 100 nopreempt":            "90+ 100 !",
		"MASTER 100, BACKUP 100, BACKUP 101":         "101 100+ 102+",
		"MASTER 100, BACKUP 100, BACKUP 90":          "100+ 100+ 90+ !",
	} {
		var texts, got []string
		for host := range strings.SplitSeq(have, ", ") {
			words := strings.Fields(host)
			texts = append(texts, instanceText("A", 100, append(words[2:], "state "+words[0], "priority "+words[1])...))
		}
		r := importTexts(t, texts...)
		for _, f := range r.Files {
			rank := regexp.MustCompile(`priority: (\d+)`).FindStringSubmatch(f.Text)[1]
			if strings.Contains(f.Text, "preempt: true") {
				rank += "+"
			}
			got = append(got, rank)
		}
		if regexp.MustCompile(`: (state|priority) `).MatchString(strings.Join(r.Todo, "\n")) {
			got = append(got, "!")
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %s, want %s: %q", have, got, want, r.Todo)
		}
	}
}

func TestAHostOnTwoNetworksIsOneMember(t *testing.T) {
	for _, withSource := range []bool{true, false} {
		var texts []string
		for host := 1; host <= 3; host++ {
			text := ""
			for i, network := range []string{"192.0.2", "10.0.0"} {
				lines := []string{fmt.Sprintf("unicast_peer {\n%s.%d\n%[1]s.%[3]d\n}", network, host%3+1, (host+1)%3+1)}
				if withSource {
					lines = append(lines, fmt.Sprintf("unicast_src_ip %s.%d", network, host))
				}
				text += instanceText(fmt.Sprint("I", i), 100+i, lines...)
			}
			texts = append(texts, text)
		}
		if r := importTexts(t, texts...); !strings.Contains(r.Files[0].Text, "expect: [10.0.0.1, 10.0.0.2, 10.0.0.3]") || len(r.Todo) > 0 {
			t.Errorf("unicast_src_ip: %t\n%s%q", withSource, r.Files[0].Text, r.Todo)
		}
	}
}

func TestDifferentAddressListsAreMarked(t *testing.T) {
	usual := instanceText("A", 100)
	r := importTexts(t, usual, usual, strings.Replace(usual, ".100 ", ".100/24 ", 1))
	if len(r.Todo) != 1 || !strings.HasPrefix(r.Todo[0], "vm3.conf:1: ") {
		t.Errorf("Todo = %q", r.Todo)
	}
}

// writeFiles creates files below a new directory, and returns it.
func writeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "copy [1]")
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestEachHostGetsItsOwnIncludes(t *testing.T) {
	load := func(dir string, names ...string) *Result {
		var hosts []Host
		for i, name := range names {
			in, err := Open(filepath.Join(dir, name))
			if err != nil {
				t.Fatal(err)
			}
			hosts = append(hosts, Host{in, fmt.Sprintf("10.0.0.%d", i+1)})
		}
		r, err := Import(hosts, Options{Witness: "10.0.0.3", Read: Files})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	const absolute, relative = "include /etc/keepalived/*.d/*.conf", "include vm1/conf.d/*.conf"
	dir := writeFiles(t, map[string]string{
		"vm1/keepalived.conf": absolute, "vm1/conf.d/a.conf": instanceText("A", 100, "priority 150"), "vm1/conf.d/.a.conf": "{",
		"vm2/keepalived.conf": absolute, "vm2/conf.d/a.conf": instanceText("A", 100, "priority 120"),
		"vm1.conf": relative, "vm2.conf": relative,
	})
	r := load(dir, "vm1/keepalived.conf", "vm2/keepalived.conf")
	if !strings.Contains(r.Files[0].Text, "priority: 150") || !strings.Contains(r.Files[1].Text, "priority: 120") || len(r.Todo) > 0 {
		t.Errorf("with a directory for each host: %q, %q", r.Files, r.Todo)
	}
	if r = load(dir, "vm1.conf", "vm2.conf"); len(r.Todo) != 1 || !strings.Contains(r.Todo[0], "the same files were read for vm1") {
		t.Errorf("with one directory: Todo = %q", r.Todo)
	}
}

func TestAPatternIsNotReadBeyondTheLimit(t *testing.T) {
	large := strings.Repeat("#", 600_000)
	t.Chdir(writeFiles(t, map[string]string{"a": large, "b": large, "c": large}))
	files, err := Files("*")
	size := 0
	for _, f := range files {
		size += len(f.Data)
	}
	if err != nil || size != 1<<20+1 {
		t.Errorf("read %d bytes, %v; want one more than the limit", size, err)
	}
}

func TestImportAcceptsOnlyOtherArgumentsIfTheScriptIsTheSame(t *testing.T) {
	const allowed = "may_differ: [hooks.master.arguments]"
	for second, want := range map[string]bool{`"/bin/up b"`: true, `"/bin/up a"`: false, `"/bin/other a"`: false} {
		first := instanceText("A", 100, `notify_master "/bin/up a"`)
		r := importTexts(t, first, instanceText("A", 100, "notify_master "+second))
		for _, f := range r.Files {
			if strings.Contains(f.Text, allowed) != want {
				t.Errorf("with %s, want %q: %t\n%s", second, allowed, want, f.Text)
			}
		}
	}
}

func TestImportMarksAndAcceptsEachDifferenceThatTheHostsWouldReport(t *testing.T) {
	const mail = "global_defs {\nnotification_email { a@example.org }\nsmtp_server 127.0.0.1\n}\n"
	usual := scriptText("a") + instanceText("A", 100, "track_script { a }", "notify /bin/n")
	other := instanceText("B", 101, "priority 50")
	for key, texts := range map[string][2]string{
		"hooks.event":        {usual, mail + strings.Replace(usual, "notify /", "smtp_alert\nnotify /", 1)},
		"hooks.notify":       {usual, strings.Replace(usual, "/bin/n", "/bin/m", 1)},
		"hooks.detach":       {usual, strings.Replace(usual, "notify /bin/n", "", 1)},
		"checks[a]":          {usual, strings.Replace(usual, "track_script { a }", "", 1)},
		"checks[a].interval": {usual, strings.Replace(usual, "/bin/a", "/bin/a\ninterval 7", 1)},
		"groups.A.checks[a]": {usual + other, strings.Replace(usual, "track_script { a }", "", 1) + other},
	} {
		r := importTexts(t, texts[0], texts[1])
		if !slices.ContainsFunc(r.Todo, func(todo string) bool { return strings.HasPrefix(todo, key+" differs: ") }) {
			t.Errorf("%s is not marked: %q", key, r.Todo)
		}
		sides := make(map[string][]drift.Side)
		for _, f := range r.Files {
			file, _ := config.Vet("-", strings.NewReader(f.Text))
			for _, group := range file.All() {
				sides[group.Group] = append(sides[group.Group], drift.Side{Listing: group.Shared(drift.Host{})})
			}
		}
		for _, group := range sides {
			for _, d := range drift.Compare(group) {
				if !d.Intended {
					t.Errorf("with another %s, the hosts would warn of %s:\n%s", key, d.Key, r.Files[0].Text)
				}
			}
		}
	}
}

func TestImportMarksAScriptWithoutAnInterpreter(t *testing.T) {
	for text, want := range map[string]int{"#/bin/bash\ntrue\n": 2, "\n#!/bin/sh\n": 2, "\ufeff#!/bin/sh\n": 2, "#!/bin/sh\n": 0, "\x7fELF\x00": 0} {
		script := filepath.Join(t.TempDir(), "script")
		if err := os.WriteFile(script, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
		conf := "vrrp_script a {\nscript " + script + "\n}\n" +
			instanceText("A", 100, "track_script { a }", "notify_master "+script, `notify_backup "/bin/sh `+script+`"`)
		r := importTexts(t, conf, conf, conf)
		if got := strings.Count(strings.Join(r.Todo, "\n"), "does not begin with #!"); got != want {
			t.Errorf("%q: %q", text, r.Todo)
		}
	}
}
