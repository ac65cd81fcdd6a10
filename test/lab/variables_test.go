//go:build integration

package lab

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/control"
)

// tellingFile has two groups, so that one can be removed. Only the scripts of web are compared.
const tellingFile = `node: {name: HOST, address: ADDRESS}
detect: 1s
data_dir: DIR/vipd
socket: DIR/vipd.sock
groups:
  db: {vip: {interface: eth0, addresses: [198.18.1.9]}}
  web: {priority: PRIORITY, preempt: PREEMPT, vip: {interface: eth0, addresses: [VIPS]}, ` +
	`checks: [{name: app, script: DIR/check, interval: 200ms, timeout: 20s}], hooks: {notify: DIR/tell, event: DIR/event}}
`

// Each call of notify adds a line to the file told. The check and the event script keep only their last call.
var tellingScripts = map[string]string{
	"tell":  `echo "$VIPD_TERM $*, $VIPD_PREVIOUS>$VIPD_STATE, leader $VIPD_LEADER, $VIPD_INTERFACE $VIPD_ADDRESSES, $VIPD_REASON" >>DIR/told`,
	"check": `echo "$VIPD_TERM $VIPD_CHECK $VIPD_STATE leader=$VIPD_LEADER" >DIR/checked; [ ! -e DIR/failing ]`,
	"event": `echo "$VIPD_TERM $* leader=$VIPD_LEADER" >DIR/evented`,
}

// tellingSite is three hosts whose scripts write down what they get.
type tellingSite struct {
	*session
	t        *testing.T
	settings map[string]string // the placeholders of tellingFile that are the same on all hosts
	priority map[*Host]int
	read     map[*Host]int // lines of told
	terms    map[*Host]int // of each host's last MASTER call
	highest  int
}

func (s *tellingSite) text(h *Host, template string) string {
	return strings.NewReplacer("HOST", h.Name, "ADDRESS}", h.Address.String()+"}", "DIR", h.Dir, "PRIORITY", strconv.Itoa(s.priority[h]),
		"PREEMPT", s.settings["PREEMPT"], "VIPS", s.settings["VIPS"]).Replace(template)
}

func (s *tellingSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// form returns once each host could hold the group web.
func (s *tellingSite) form() {
	s.must(s.FormCluster(s.t.Context()))
	s.must(WaitFor(long, func() (bool, error) {
		var status control.Status
		answer, err := s.Hosts[0].Vipd(s.t.Context(), "status", "--group", "web", "--output", "json")
		_ = json.Unmarshal([]byte(answer.Stdout), &status) // there is none until the group runs
		ready := slices.DeleteFunc(status.Cluster.Members, func(m control.Member) bool { return !m.Voter || !m.Healthy })
		return len(ready) == len(s.Hosts), err
	}))
}

func (s *tellingSite) reload(template string, hosts ...*Host) {
	for _, h := range hosts {
		_, err := h.WriteFile("vipd.yaml", s.text(h, template), 0o644)
		s.must(err)
		s.types(s.t, h, 0, "reload")
	}
}

// calls returns the new calls of all hosts, once there are as many as wanted. It checks their terms: a holder's is higher
// than any before, and each other call has that of the host's last lease, so that it is of no use as a fencing token.
// A host that has just become a standby may not know the holder yet, so the holder's name is left out there.
func (s *tellingSite) calls(wanted int, holder *Host) (calls []string) {
	lines := make(map[*Host][]string)
	_ = WaitFor(long, func() (bool, error) { // the caller shows what is missing
		count := 0
		for _, h := range s.Hosts {
			text, _ := h.readFile("told")
			lines[h] = strings.Split(text, "\n")
			lines[h] = lines[h][s.read[h] : len(lines[h])-1]
			count += len(lines[h])
		}
		return count >= wanted, nil
	})
	for _, h := range s.Hosts {
		s.read[h] += len(lines[h])
		for _, line := range lines[h] {
			first, call, _ := strings.Cut(line, " ")
			term, _ := strconv.Atoi(first)
			if isMaster := strings.Contains(call, ">MASTER"); isMaster && term > s.highest {
				s.highest = term
				s.terms[h] = term
			} else if isMaster || (term != s.terms[h] && term != 0) {
				s.t.Errorf("%s has the term %s after its own %d and the highest %d: %s", h, first, s.terms[h], s.highest, call)
			}
			if h != holder && holder != nil && !strings.Contains(call, "MASTER>") {
				call = strings.Replace(call, "leader "+holder.Name, "leader ", 1)
			}
			calls = append(calls, h.Name+": "+call)
		}
	}
	return calls
}

// awaitHolder waits until the check and the event script of a host are told that it holds, and notes their term. That
// rises without a hook in a restart.
func (s *tellingSite) awaitHolder(h *Host) {
	s.t.Helper()
	var checked, evented string
	var term int
	if WaitFor(long, func() (bool, error) {
		checked, _ = h.readFile("checked")
		evented, _ = h.readFile("evented")
		_, err := fmt.Sscanf(checked, "%d app MASTER leader="+h.Name+"\n", &term)
		eventIsTrue := strings.HasPrefix(evented, fmt.Sprintf("%d INSTANCE web EVENT ", term)) && strings.HasSuffix(evented, "leader="+h.Name+"\n")
		return err == nil && term >= s.highest && eventIsTrue, nil
	}) != nil {
		s.t.Fatalf("on %s, after the term %d, the check gets %q and the event script %q", h, s.highest, checked, evented)
	}
	s.highest = term
	s.terms[h] = term
}

// told returns a call of notify, as calls has it.
func told(h *Host, priority int, previous, state, leader, vips, reason string) string {
	return fmt.Sprintf("%s: INSTANCE web %s %d, %s>%[2]s, leader %[5]s, eth0 %s, %s", h, state, priority, previous, leader, vips, reason)
}

func TestScriptsAreToldTheTruthAtEveryKindOfMove(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{})
	vm1, vm2, vm3 := l.Hosts[0], l.Hosts[1], l.Hosts[2]
	s := &tellingSite{
		session: &session{Lab: l, daemons: map[*Host]*Daemon{}}, t: t,
		settings: map[string]string{"PREEMPT": "false", "VIPS": "198.18.1.1/24"},
		priority: map[*Host]int{vm1: 150, vm2: 120, vm3: 90}, read: map[*Host]int{}, terms: map[*Host]int{},
	}
	for _, h := range l.Hosts {
		for name, script := range tellingScripts {
			_, err := h.WriteFile(name, s.text(h, "#!/bin/sh\n"+script+"\n"), 0o755)
			s.must(err)
		}
		s.starts(t, h, func() (*Daemon, error) {
			return h.serve(VipdConfig{Binary: vipdOf(t), RestartDelay: time.Hour}, s.text(h, tellingFile))
		})
	}
	vipd := func(h *Host, args ...string) func() { return func() { s.types(t, h, 0, args...) } }
	failing := filepath.Join(vm1.Dir, "failing")
	const (
		one       = "198.18.1.1"
		two       = "198.18.1.1 198.18.1.2"
		gained    = "the lease was gained"
		removed   = "the group has left the configuration"
		noCarrier = "the VIPs can't be bound: eth0 has no carrier (hint: check the cable and the switch port, or set track_carrier: false under vip)"
	)
	for _, step := range []struct {
		name   string
		do     func()
		holder *Host
		want   []string
	}{
		{"start", s.form, vm1, []string{
			told(vm1, 150, "", "BACKUP", "", one, "started"), told(vm1, 150, "BACKUP", "MASTER", "vm1", one, gained),
			told(vm2, 120, "", "BACKUP", "", one, "started"), told(vm3, 90, "", "BACKUP", "", one, "started"),
		}},
		{"transfer", vipd(vm1, "transfer", "vm3", "--group", "web"), vm3, []string{
			told(vm1, 150, "MASTER", "BACKUP", "vm3", one, "asked for by root on vm1"), told(vm3, 90, "BACKUP", "MASTER", "vm3", one, gained),
		}},
		{"pause", vipd(vm3, "pause", "--group", "web"), vm1, []string{
			told(vm1, 150, "BACKUP", "MASTER", "vm1", one, gained), told(vm3, 90, "MASTER", "BACKUP", "vm1", one, "the holder was paused"),
		}},
		{"resume", vipd(vm3, "resume", "--group", "web"), vm1, nil},
		{"restart", vipd(vm1, "restart"), vm1, nil},
		{"reload", func() {
			s.settings["VIPS"] += ", 198.18.1.2"
			s.priority[vm1] = 160
			s.reload(tellingFile, l.Hosts...)
		}, vm1, nil},
		{"failure", func() { s.must(os.WriteFile(failing, nil, 0o644)) }, vm2, []string{
			told(vm1, 160, "MASTER", "FAULT", "vm2", two, "app: exit status 1 in the sandbox"), told(vm2, 120, "BACKUP", "MASTER", "vm2", two, gained),
		}},
		{"recovery", func() { s.must(os.Remove(failing)) }, vm2, []string{told(vm1, 160, "FAULT", "BACKUP", "", two, "healthy again")}},
		{"preemption", func() {
			s.settings["PREEMPT"] = "true, preempt_delay: 0s"
			s.priority[vm3] = 200
			s.reload(tellingFile, vm3)
		}, vm3, []string{
			told(vm2, 120, "MASTER", "BACKUP", "vm3", two, "vm3 has priority 200, vm2 has 120"), told(vm3, 200, "BACKUP", "MASTER", "vm3", two, gained),
		}},
		{"stop", func() { s.must(s.daemons[vm3].Stop()) }, vm1, []string{
			told(vm1, 160, "BACKUP", "MASTER", "vm1", two, gained), told(vm3, 200, "MASTER", "STOP", "vm1", two, "the holder was stopped"),
		}},
		{"return", func() {
			s.settings["PREEMPT"] = "false"
			s.priority[vm3] = 90
			_, err := vm3.WriteFile("vipd.yaml", s.text(vm3, tellingFile), 0o644)
			s.must(errors.Join(err, s.daemons[vm3].Restart()))
		}, vm1, []string{told(vm3, 90, "", "BACKUP", "", two, "started")}},
		{"cable", func() { s.must(vm1.PullCable()) }, vm2, []string{
			told(vm1, 160, "MASTER", "FAULT", "", two, noCarrier), told(vm2, 120, "BACKUP", "MASTER", "vm2", two, gained),
		}},
		{"cable back", func() { s.must(vm1.PlugCable()) }, vm2, []string{told(vm1, 160, "FAULT", "BACKUP", "", two, "healthy again")}},
		{"removal", func() { s.reload(regexp.MustCompile(`(?m)^  web:.*`).ReplaceAllString(tellingFile, ""), vm3, vm1, vm2) }, nil, []string{
			told(vm1, 160, "BACKUP", "STOP", "vm2", two, removed), told(vm2, 120, "MASTER", "STOP", "", two, removed),
			told(vm3, 90, "BACKUP", "STOP", "vm2", two, removed),
		}},
	} {
		step.do()
		if diff := cmp.Diff(step.want, s.calls(len(step.want), step.holder)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", step.name, diff)
		}
		if step.holder != nil {
			s.awaitHolder(step.holder)
		}
	}
}
