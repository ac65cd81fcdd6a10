//go:build integration

package oracle

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/vipd/vipd/test/lab"
)

var (
	buildDir string
	binary   = sync.OnceValues(func() (string, error) { return lab.BuildVipd(context.Background(), buildDir) })
)

func TestMain(m *testing.M) {
	var err error
	if buildDir, err = os.MkdirTemp("", "oracle"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(buildDir)
	if err := os.WriteFile(filepath.Join(buildDir, "show"), []byte("address show\nroute show table all\nrule show\n"), 0o644); err != nil {
		panic(err)
	}
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// side is a lab that runs either keepalived or vipd.
type side struct {
	*lab.Lab
	name    string // the prefix of its scripts' logs
	daemons []*lab.Daemon
}

func newSide(t *testing.T, name string, hosts int) *side {
	l, err := lab.New(lab.Config{Hosts: hosts})
	must(t, err)
	return &side{Lab: l, name: name}
}

func (s *side) startKeepalived(t *testing.T, host int, file string) {
	h := s.Hosts[host]
	// As systemd does. keepalived does not, and the removal of one VIP would take the others in its subnet with it.
	_, err := h.Run(t.Context(), "sh", "-c", "echo 1 >/proc/sys/net/ipv4/conf/all/promote_secondaries")
	must(t, err)
	d, err := h.StartService(lab.Service{Name: "keepalived", Environment: []string{"SIDE=keepalived"}, Start: []string{
		"keepalived", "--dont-fork", "--log-console", "--no-syslog", "--vrrp", "--config-id", h.Name,
		"--pid", h.Dir + "/keepalived.pid", "--vrrp_pid", h.Dir + "/vrrp.pid", "--use-file", file,
	}})
	must(t, err)
	s.daemons = append(s.daemons, d)
}

func (s *side) startVipd(t *testing.T, host int, text string) {
	program, err := binary()
	must(t, err)
	d, err := s.Hosts[host].StartImported(program, text)
	must(t, err)
	s.daemons = append(s.daemons, d)
}

// entry matches a VIP, a route or a rule of the scenarios in the output of ip, without the protocol number
// by which each program marks its own. A VIP outside the hosts' subnet comes with its prefix length, scope and label.
var entry = regexp.MustCompile(`(?m)inet (10\.11\.12\.2\d\d)/|inet (10\.30\.\S+ scope \w+) .*(eth0\S*)$|` +
	`^(10\.20\..* table 7) .*(src \S+)|^(100\d:.* lookup 7)`)

// network returns the VIPs, routes and rules of the scenarios, each with the hosts that have it.
func (s *side) network(t *testing.T) map[string]string {
	found := make(map[string]string)
	for _, h := range s.Hosts {
		text, err := h.Run(t.Context(), "ip", "-4", "-batch", filepath.Join(buildDir, "show"))
		must(t, err)
		for _, m := range entry.FindAllStringSubmatch(text, -1) {
			what := strings.Join(strings.Fields(strings.Join(m[1:], " ")), " ")
			found[what] = strings.TrimSpace(found[what] + " " + h.Name)
		}
	}
	return found
}

// clear removes what a killed daemon has left on a host, as a reboot does.
func (s *side) clear(t *testing.T, host int, instances []instance) {
	commands := "ip route flush table 7; while ip rule del table 7; do :; done; ip address flush dev eth0 to 10.30.0.0/16"
	for _, in := range instances {
		commands += "; ip address flush dev eth0 to " + in.vip()
	}
	_, err := s.Hosts[host].Run(t.Context(), "sh", "-c", commands)
	must(t, err)
}

// call is one run of a script.
type call struct {
	start     string // sorts like the starts of the processes
	arguments string // after the umask, each with a | before it
}

// timedCalls returns the calls of the scripts, by host and log. They are in the order of their start: keepalived does
// not wait for a script, so the next one may overtake it.
func (s *side) timedCalls(t *testing.T, dir string) map[string][]call {
	logs, err := filepath.Glob(filepath.Join(dir, s.name+".*"))
	must(t, err)
	all := make(map[string][]call)
	for _, log := range logs {
		text, err := os.ReadFile(log)
		must(t, err)
		name := strings.TrimPrefix(filepath.Base(log), s.name+".")
		for _, line := range slices.Sorted(strings.Lines(string(text))) {
			start, arguments, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
			all[name] = append(all[name], call{start, arguments})
		}
	}
	return all
}

// calls is timedCalls with only the umask and the arguments.
func (s *side) calls(t *testing.T, dir string) map[string][]string {
	all := make(map[string][]string)
	for name, calls := range s.timedCalls(t, dir) {
		for _, c := range calls {
			all[name] = append(all[name], c.arguments)
		}
	}
	return all
}

func (s *side) logs() string {
	var text strings.Builder
	for i, d := range s.daemons {
		fmt.Fprintf(&text, "== %s on %s\n%s", s.name, hostName(i), d.Log())
	}
	return text.String()
}
