package keepalived

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/testkit"
)

// TestGoodFilesBecomeThis imports each folder of testdata. The golden file has all that an operator
// gets.
func TestGoodFilesBecomeThis(t *testing.T) {
	for _, name := range []string{"pair", "unicast", "crossed", "crossed-separate", "sync", "odd", "six", "lvs"} {
		t.Run(name, func(t *testing.T) {
			folder, separate := strings.CutSuffix(name, "-separate")
			o := Options{Separate: separate, Read: onlyTestdata}
			if folder == "crossed" {
				o.Witness = "10.11.12.6"
			}
			hosts := hostsIn(t, filepath.Join("testdata", folder))
			for i := range hosts {
				if strings.Contains(string(hosts[i].Config.Data), "unicast_src_ip") {
					hosts[i].Address = ""
				}
			}
			r, err := Import(hosts, o)
			if err != nil {
				t.Fatal(err)
			}
			var text strings.Builder
			for _, f := range r.Files {
				for _, text := range []string{f.Text, strings.Replace(f.Text, "# cluster:", "cluster:", 1)} {
					if _, err := config.Vet("-", strings.NewReader(text)); err != nil {
						t.Errorf("%s/%s is refused:\n%v", f.Host, f.Name, err)
					}
				}
				fmt.Fprintf(&text, "== %s/%s\n%s\n", f.Host, f.Name, f.Text)
			}
			for _, f := range r.Balancers {
				fmt.Fprintf(&text, "== %s/%s\n%s\n", f.Host, f.Name, f.Text)
			}
			for _, l := range r.Lines {
				fmt.Fprintf(&text, "%s:%d: %s: %s\n  %s\n", l.File, l.Line, l.Text, l.Fate, l.Why)
			}
			for _, todo := range r.Todo {
				fmt.Fprintf(&text, "! %s\n", todo)
			}
			testkit.Golden(t, filepath.Join("testdata", name+".txt"), text.String())
		})
	}
}

// onlyTestdata is a [Reader] that does not depend on the scripts of this machine.
func onlyTestdata(pattern string) ([]Input, error) {
	if filepath.IsAbs(pattern) {
		return nil, nil
	}
	return Files(pattern)
}

// hostsIn reads the keepalived.conf of each host in a folder, and gives the hosts addresses.
func hostsIn(t testing.TB, folder string) (hosts []Host) {
	t.Helper()
	for _, pattern := range []string{"*.conf", "*/keepalived.conf"} {
		names, err := filepath.Glob(filepath.Join(folder, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			in, err := Open(name)
			if err != nil {
				t.Fatal(err)
			}
			hosts = append(hosts, Host{Config: in, Address: fmt.Sprintf("10.11.12.%d", 4+len(hosts))})
		}
	}
	return hosts
}

func TestBadFilesAreRefusedWithThisText(t *testing.T) {
	var text strings.Builder
	for _, h := range hostsIn(t, "testdata/bad") {
		_, err := Import([]Host{h}, Options{Read: Files})
		if err == nil {
			t.Errorf("%s is accepted", h.Config.Name)
		}
		fmt.Fprintf(&text, "%v\nhint: %s\n\n", err, hint.Of(err))
	}
	testkit.Golden(t, "testdata/bad.txt", text.String())
}

// Two clusters with one address would have two holders.
func TestAnAddressIsInOneCluster(t *testing.T) {
	_, err := Import(hostsIn(t, "testdata/apart"), Options{})
	if err == nil || !strings.Contains(err.Error(), "10.11.12.20 would be in two groups") {
		t.Errorf("Import = %v", err)
	}
}

func TestAHostNeedsAnAddress(t *testing.T) {
	hosts := hostsIn(t, "testdata/pair")
	hosts[1].Address = ""
	if _, err := Import(hosts, Options{}); err == nil || !strings.Contains(hint.Of(err), "--address") {
		t.Errorf("Import = %v", err)
	}
}

// FuzzImport imports any bytes, as two hosts that include a file. Import answers soon; an error has a
// place; otherwise each statement has a fate and a reason, and no password is shown.
func FuzzImport(f *testing.F) {
	for _, folder := range []string{"pair", "unicast", "crossed", "sync", "odd", "six", "lvs", "bad"} {
		for _, h := range hostsIn(f, "testdata/"+folder) {
			f.Add(h.Config.Data)
		}
	}
	included := func(string) ([]Input, error) {
		return []Input{{"included.conf", []byte("vrrp_script a {\nscript /bin/true\n}\n")}}, nil
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := Import([]Host{{Input{"a.conf", data}, "10.0.0.4"}, {Input{"b.conf", data}, "10.0.0.5"}}, Options{Witness: "10.0.0.6", Read: included})
		if err != nil {
			if hint.Of(err) == "" || !strings.Contains(err.Error(), ".conf:") {
				t.Errorf("no place or no hint: %v", err)
			}
			return
		}
		for _, l := range r.Lines {
			if l.Fate == "" || l.Why == "" || l.Line < 1 || strings.HasPrefix(l.Text, "auth_pass ") {
				t.Errorf("%+v", l)
			}
		}
		for _, file := range r.Files {
			if _, err := config.Vet("-", strings.NewReader(file.Text)); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestPriority255IsMarkedIfAWeightCanReachIt(t *testing.T) {
	const text = `vrrp_script db {
script /bin/true
weight %s
}
vrrp_instance VI_1 {
interface eth0
virtual_router_id 51
priority %d
virtual_ipaddress {
10.11.12.20
}
track_script {
db
}
}`
	for weight, want := range map[string]bool{"5": true, "-5 reverse": true, "1": false, "-5": false} {
		r, err := Import([]Host{
			{Input{"a.conf", fmt.Appendf(nil, text, weight, 255)}, "10.11.12.4"},
			{Input{"b.conf", fmt.Appendf(nil, text, weight, 252)}, "10.11.12.5"},
		}, Options{})
		if err != nil || strings.Contains(fmt.Sprint(r.Todo), "another host can reach") != want {
			t.Errorf("weight %s: %q, %v", weight, r.Todo, err)
		}
	}
}
