//go:build integration

package lab

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/testkit"
)

// restartSite is three hosts with Apache, a check, the relay, a probe, a route and a named group. Each runs vipd
// through a symbolic link.
type restartSite struct {
	*session
	t      *testing.T
	binary string
	holder *Host
}

func newRestartSite(t *testing.T) *restartSite {
	t.Helper()
	s := &restartSite{t: t, binary: vipdOf(t), session: &session{Lab: newTestLab(t, Config{}), daemons: map[*Host]*Daemon{}}}
	s.prober = startProber(t, s.Lab)
	for _, h := range s.Hosts {
		s.link(h, s.binary)
		s.install(t, h, VipdConfig{Binary: filepath.Join(h.Dir, "installed"), Detect: detect, Interface: "lo", More: fmt.Sprintf(
			"relay: true\nprobe: {listen: 0.0.0.0:761}\ngroups:\n  db: {vip: {interface: eth0, addresses: [%s/32], routes: "+
				"[203.0.113.0/24 dev eth0]}}", GroupAddress(0))})
	}
	if err := s.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allVote(t, s.Lab)
	var err error
	if s.holder, err = s.prober.Whole(t.Context(), steady, s.Agreed); err != nil {
		t.Fatal(err)
	}
	s.enteredByAll(t, s.holder)
	return s
}

// link installs a binary on a host.
func (s *restartSite) link(h *Host, binary string) {
	s.t.Helper()
	name := filepath.Join(h.Dir, "installed")
	if err := os.Symlink(binary, name+".new"); err != nil {
		s.t.Fatal(err)
	}
	if err := os.Rename(name+".new", name); err != nil {
		s.t.Fatal(err)
	}
}

// linkScript installs a shell script that ends by running vipd.
func (s *restartSite) linkScript(h *Host, lines string) {
	s.t.Helper()
	script, err := h.WriteFile("wrapper", "#!/bin/sh\n"+lines+"\nexec "+s.binary+" \"$@\"\n", 0o755)
	if err != nil {
		s.t.Fatal(err)
	}
	s.link(h, script)
}

// restart runs the command of the current release, whatever is installed.
func (s *restartSite) restart(h *Host, code int) (outcome control.Restarted, stderr string) {
	s.t.Helper()
	r, err := h.Exec(s.t.Context(), s.binary, "restart", "-o", "json", "--socket", filepath.Join(h.Dir, "vipd.sock"))
	if err != nil || r.Code != code || code == 0 && json.Unmarshal([]byte(r.Stdout), &outcome) != nil {
		s.t.Fatalf("%s# vipd restart: %v, exit code %d, want %d\n%s%s\n%s", h, err, r.Code, code, r.Stdout, r.Stderr, s.daemons[h].Log())
	}
	return outcome, r.Stdout + r.Stderr
}

// edit replaces text in the file of a host, and returns the function that undoes that.
func (s *restartSite) edit(h *Host, from, to string) (undo func()) {
	s.t.Helper()
	before := testkit.Read(s.t, filepath.Join(h.Dir, "vipd.yaml"))
	write := func(text string) {
		if _, err := h.WriteFile("vipd.yaml", text, 0o644); err != nil || !strings.Contains(before, from) {
			s.t.Fatalf("replace %q: %v", from, err)
		}
	}
	write(strings.Replace(before, from, to, 1))
	return func() { write(before) }
}

func (s *restartSite) hookCalls() (calls []int) {
	for _, h := range s.Hosts {
		calls = append(calls, len(notified(s.t, h)))
	}
	return calls
}

func TestRestartKeepsVIPsServiceAndConnections(t *testing.T) {
	t.Parallel()
	s := newRestartSite(t)
	holder, standby := s.holder, s.Others(s.holder)[0]
	s.types(t, holder, 0, "transfer", "-g", "db", holder.Name)
	if err := s.Client.IP("route replace " + s.Floating.String() + " via " + standby.Address.String()); err != nil {
		t.Fatal(err)
	}
	calls, began, clients := s.hookCalls(), s.prober.Now(), s.StartPersistentLoad(3)

	for _, h := range s.Hosts {
		pid := s.daemons[h].PID()
		outcome, _ := s.restart(h, 0)
		if want := map[bool][]string{true: {"vipd", "db"}}[h == holder]; !slices.Equal(outcome.Kept, want) || s.daemons[h].PID() != pid {
			t.Errorf("%s has kept %q, want %q, as process %d, want %d", h, outcome.Kept, want, s.daemons[h].PID(), pid)
		}
	}

	// A reload could apply only the second change.
	s.edit(holder, "name: "+holder.Name, "name: renamed")
	removeVIP := s.edit(holder, "    - "+s.Floating.String(), "    - "+s.Floating.String()+"\n    - "+FurtherAddress(0).String()+"/32")
	if outcome, _ := s.restart(holder, 0); outcome.Node != "renamed" || len(outcome.Changes) != 2 || len(outcome.Kept) != 2 {
		t.Errorf("after two changes: %+v", outcome)
	}
	state, err := holder.Run(t.Context(), "sh", "-c", "ip -o address; ip route; curl -s http://127.0.0.1:761/")
	for _, want := range []string{FurtherAddress(0).String(), GroupAddress(0).String(), "203.0.113.0/24", "holder"} {
		if !strings.Contains(state, want) {
			t.Errorf("the holder lacks %s: %v\n%s", want, err, state)
		}
	}
	removeVIP()
	s.restart(holder, 0)
	if state, err := holder.Run(t.Context(), "ip", "-o", "address"); err != nil || strings.Contains(state, FurtherAddress(0).String()) {
		t.Errorf("the holder has kept a VIP that has left its file: %v\n%s", err, state)
	}

	for what, spoil := range map[string]func() func(){
		"data_dir":      func() func() { return s.edit(holder, holder.Dir+"/vipd\n", holder.Dir+"/other\n") },
		"nonsense":      func() func() { return s.edit(holder, "relay: true", "nonsense: true") },
		"cannot run":    func() func() { s.link(holder, "/nonexistent"); return func() { s.link(holder, s.binary) } },
		"or too old to": func() func() { s.linkScript(holder, "exit 2"); return func() { s.link(holder, s.binary) } },
	} {
		undo := spoil()
		if _, said := s.restart(holder, control.CodeUsage); !strings.Contains(said, what) {
			t.Errorf("the refusal does not name %q:\n%s", what, said)
		}
		undo()
	}

	if now := s.hookCalls(); !slices.Equal(now, calls) || len(clients.Breaks()) > 0 {
		t.Errorf("calls of the hooks: %v, before %v; broken connections: %v\n%s", now, calls, clients.Breaks(), s.daemons[holder].Log())
	}
	for _, span := range s.prober.Timeline(began).Spans() {
		if others := span.Answered &^ (1 << slices.Index(s.Hosts, holder)); others != 0 {
			t.Errorf("another host has answered: %s", s.prober.Timeline(began).Summary())
		}
	}

	// The new process can close the gate that it has inherited.
	s.types(t, holder, 0, "transfer", standby.Name)
	s.enteredByAll(t, standby)
	if overlap := s.prober.Timeline(0).Overlap(); overlap != 0 {
		t.Errorf("two hosts answered for %v", overlap)
	}
}

func TestRestartThatFailsIsACrash(t *testing.T) {
	t.Parallel()
	s := newRestartSite(t)
	s.linkScript(s.holder, `[ "$3" != run ] || exit 1`)
	s.restart(s.holder, control.CodeFailed)
	if _, err := s.prober.Settled(t.Context(), 100*time.Millisecond, func(h *Host) bool { return h != s.holder }); err != nil {
		t.Fatal(err)
	}
	s.link(s.holder, s.binary)
	if err := WaitFor(long, func() (bool, error) {
		calls := notified(t, s.holder)
		return calls[len(calls)-1].State != "MASTER", nil
	}); err != nil {
		t.Errorf("the old service is not stopped: %v", err)
	}
	if overlap := s.prober.Timeline(0).Overlap(); overlap != 0 {
		t.Errorf("two hosts answered for %v", overlap)
	}
}

// upgradeBinary replaces the binary as a package manager does.
const upgradeBinary = "cp /usr/bin/vipd /usr/bin/vipd.new && mv /usr/bin/vipd.new /usr/bin/vipd"

// runsInstalled returns a shell line that succeeds if a unit's process is of the installed binary.
func runsInstalled(unit string) string {
	return "[ /proc/$(systemctl show -P MainPID " + unit + ")/exe -ef /usr/bin/vipd ]"
}

func TestRestartInShippedUnitKeepsUnits(t *testing.T) {
	t.Parallel()
	s := newUnitSite(t, nil)
	s.traces(s.vm1, "start data", "start app", "hook MASTER")
	s.traces(s.vm2, "hook BACKUP")
	for _, on := range []*System{s.vm2, s.vm1} {
		s.run(on, upgradeBinary+" && vipd restart --supported && vipd restart && "+runsInstalled("vipd"))
	}
	s.eventually(s.vm1, "vipd status --check && "+runsInstalled("vipd-scripts"))
	s.run(s.vm1, "[ $(systemctl show -P NRestarts vipd) = 0 ] && [ ! -s /out/trace ]")
	s.run(s.vm2, "[ ! -s /out/trace ]")

	// The new process supervises the units, and its release spares it the fence hook.
	s.run(s.vm1, "systemctl stop app")
	s.traces(s.vm1, "stop data")
	s.traces(s.vm2, "start data", "start app", "hook MASTER")
}

func TestRestartWithoutRoot(t *testing.T) {
	t.Parallel()
	s := bootScriptHost(t, "", map[string]string{dropIns + "b.conf": testkit.Read(t, examples+"unprivileged.conf")})
	s.until(`vipd status -o json | grep -q '"bound": *true'`)
	s.must(upgradeBinary + " && vipd restart | grep 'it holds' && " + runsInstalled("vipd"))
}
