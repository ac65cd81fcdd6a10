package keepalived

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/tier"
)

func TestConditionsMatchTheWholeNameOfAFile(t *testing.T) {
	for file, id := range map[string]string{"db1.example.conf": "db1.example", "db1.example": "db1.example", "db1.example.org.conf": "db1", "a+b.conf": "a+b"} {
		text := instanceText("A", 100, "@"+id+" priority 150", "@^"+id+" nopreempt")
		r, err := Import([]Host{{Input{file, []byte(text)}, "10.0.0.1"}}, Options{})
		if err != nil || !strings.Contains(oneLine(r.Files[0]), "priority: 150") || !strings.Contains(r.Files[0].Text, "preempt: true") || len(r.Todo) != 1 {
			t.Errorf("%s: got %+v, %v", file, r, err)
		}
	}
}

func TestErrorsNameTheSource(t *testing.T) {
	for _, test := range []struct{ text, address, witness, want string }{
		{instanceText("A", 1), "10.0.0.1", "", "dir/a.conf:4:21: "},
		{instanceText("A", 100, "virtual_ipaddress {", "224.0.0.5", "}"), "10.0.0.1", "", "dir/a.conf:6:1: "},
		{instanceText("A", 100, "interface eth0:1"), "10.0.0.1", "", "dir/a.conf:5:1: "},
		{instanceText("A", 100, "unicast_src_ip fe80::1"), "", "", "dir/a.conf:5:1: "},
		{instanceText("A", 100), "127.0.0.1", "", "dir/a.conf: "},
		{instanceText("A", 100), "10.0.0.1", "127.0.0.1", "the witness"},
		{instanceText("A", 100, "virtual_ipaddress {", "~SEQ(i, 20) ~SEQ(j, 250) 10.1.${i}.${j}", "}"), "10.0.0.1", "", "dir/a.conf:6:1: "},
	} {
		_, err := Import([]Host{{Input{"dir/a.conf", []byte(test.text)}, test.address}}, Options{Witness: test.witness})
		if err == nil || !strings.HasPrefix(err.Error(), test.want) || hint.Of(err) == "" {
			t.Errorf("got %v, want %s for\n%s", err, test.want, test.text)
		}
	}
}

func TestTheMostAddressesAreImported(t *testing.T) {
	tier.CI(t)
	r := importTexts(t, instanceText("A", 100, "virtual_ipaddress_excluded {",
		"~SEQ(i, 100, 128) ~SEQ(j, 100, 199) 198.118.${i}.${j}/32 dev eth1 label eth1:a", "}"))
	if got := strings.Count(r.Files[0].Text, "198.118."); got != 2900 {
		t.Errorf("got %d addresses", got)
	}
}

func TestScriptsBesideTheFileAreRead(t *testing.T) {
	dir := writeFiles(t, map[string]string{
		"keepalived.conf": "vrrp_script a {\nscript /etc/keepalived/bin/check\nweight -20\n}\nvrrp_script unused {\nscript /opt/lib\n}\n" +
			instanceText("A", 100, "track_script { a }", "notify /opt/notify.sh", "notify_stop /opt/elsewhere"),
		"bin/check": "#!/bin/sh\n. /opt/lib\n", "lib": "\n\nkillall keepalived", "notify.sh": "ip address | grep 10.0.0.100/24",
	})
	in, err := Open(filepath.Join(dir, "keepalived.conf"))
	if err != nil {
		t.Fatal(err)
	}
	r, err := Import([]Host{{in, "10.0.0.1"}}, Options{Read: Files})
	if err != nil || len(r.Todo) != 5 {
		t.Fatalf("got %+v, %v", r, err)
	}
	for i, want := range []string{"/opt/lib:3 stops keepalived", "10.0.0.100/32", "hooks.fault runs this notify_stop"} {
		if !strings.Contains(r.Todo[i], want) {
			t.Errorf("got %q, want %q in it", r.Todo[i], want)
		}
	}
	isRead := func(l Line) bool { return !strings.Contains(l.Why, "the script is not here") }
	if got := len(slices.DeleteFunc(r.Lines, isRead)); got != 1 {
		t.Errorf("%d scripts are reported as unread", got)
	}
}

func TestADirectorThatIsADirectRealServerIsMarked(t *testing.T) {
	for service, want := range map[string]bool{
		"10.0.0.100 80 {\nlb_kind DR\nreal_server 10.0.0.2 80 {\n}":                 true,
		"10.0.0.100 80 {\nreal_server 10.0.0.2 80 {\nlvs_method TUN\n}":             true,
		"fwmark 1 {\nlvs_method DR\nsorry_server 10.0.0.2 80":                       true,
		"10.0.0.100 80 {\nlb_kind DR\nreal_server 10.0.0.9 80 {\n}":                 true, // a unicast peer
		"10.0.0.100 80 {\nlb_kind DR\nreal_server 10.0.0.1 80 {\n}":                 false,
		"10.0.0.100 80 {\nlb_kind DR\nreal_server 10.0.0.50 80 {\n}":                false,
		"10.0.0.100 80 {\nlb_kind DR\nreal_server 10.0.0.2 80 {\nlvs_method NAT\n}": false,
		"10.0.0.100 80 {\nreal_server 10.0.0.2 80 {\n}":                             false,
		"10.0.0.77 80 {\nlb_kind DR\nreal_server 10.0.0.2 80 {\n}":                  false,
	} {
		plain := instanceText("A", 100, "unicast_peer { 10.0.0.9 }")
		r := importTexts(t, plain+"virtual_server "+service+"\n}", plain)
		if got := strings.Contains(strings.Join(r.Todo, ""), "HAProxy"); got != want || len(r.Balancers) != 1 {
			t.Errorf("%q: got %q and %d files", service, r.Todo, len(r.Balancers))
		}
	}
}

func TestPrefixLengthOfAHostIsIgnored(t *testing.T) {
	var hosts []Host
	for own, peer := range map[string]string{"10.0.0.1": "10.0.0.2", "10.0.0.2": "10.0.0.1"} {
		text := instanceText("A", 100, "unicast_src_ip "+own+"/24", "unicast_peer {", peer+"/24", "}")
		hosts = append(hosts, Host{Input{"vm" + own[7:] + ".conf", []byte(text)}, ""})
	}
	r, err := Import(hosts, Options{})
	if err != nil || strings.Contains(r.Files[0].Text, "/24") || strings.Contains(fmt.Sprint(r.Lines), "not an IP address") {
		t.Errorf("got %+v, %v", r, err)
	}
}
