//go:build integration && upgrade

package lab

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/testkit"
)

// tracedAgent is an OCF agent that notes its start and stop in /out/trace.
const tracedAgent = `#!/bin/sh
state=/run/$OCF_RESOURCE_INSTANCE.state
case $1 in
meta-data) echo '<resource-agent name="traced"><version>1.1</version><parameters><parameter name="text"/></parameters>
	<actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/>` +
	`<action name="monitor" timeout="20s" interval="1s"/></actions></resource-agent>' ;;
start) echo "start $OCF_RESOURCE_INSTANCE" >>/out/trace; touch $state ;;
stop) echo "stop $OCF_RESOURCE_INSTANCE" >>/out/trace; rm -f $state ;;
monitor) [ -e $state ] || exit 7 ;;
esac
`

// releaseSiteKeys has a unit, an OCF item and hooks in each of two groups. The default group relays.
var releaseSiteKeys = `relay: true
services: [{name: disk, ocf: 'test:traced', params: {text: a}}, app]
checks: [{name: up, file: /run/app, when: holder, interval: 200ms, timeout: 10s}]
hooks:
  notify: [/bin/sh, -c, 'echo hook $2 >>/out/trace']
  fence: [/bin/sh, -c, 'echo fence $VIPD_OLD_HOLDER >>/out/trace']
groups:
  db:
    vip: {interface: eth0, addresses: [` + GroupAddress(0).String() + `/32], routes: [203.0.113.0/24 dev eth0]}
    services: [data, {name: volume, ocf: 'test:traced', params: {text: b}}]
    hooks:
      notify: [/bin/sh, -c, 'echo db $2 >>/out/trace']
      fence: [/bin/sh, -c, 'echo fence $VIPD_OLD_HOLDER >>/out/trace']
`

// siteGroup is a group of a [releaseSite].
type siteGroup struct {
	name          string
	address       netip.Addr
	relays        bool
	starts, stops string // what a switchover adds to the traces
	prober        *Prober
	holder        *System
}

// releaseSite is a [unitSite] that begins with a release. Each booted host holds one group, and is the standby of the other.
type releaseSite struct {
	*unitSite
	runs    edition
	witness string // the path of its binary
	groups  []*siteGroup
}

// newReleaseSite returns a site whose booted hosts also have each of the editions in /opt.
func newReleaseSite(t *testing.T, first edition, others ...edition) *releaseSite {
	t.Helper()
	s := &releaseSite{runs: first, witness: filepath.Join(t.TempDir(), "vipd")}
	files := map[string]string{"usr/lib/ocf/resource.d/test/traced": tracedAgent}
	for _, e := range append(others, first) {
		files["opt/"+e.version] = testkit.Read(t, e.path)
	}
	first.putAt(t, s.witness)
	s.unitSite = newSiteOf(t, s.witness, detect, releaseSiteKeys, files)
	db, err := s.StartProberFor(GroupAddress(0), 5*time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	s.groups = []*siteGroup{
		{"vipd", s.Floating, true, "start disk\nstart app\nhook MASTER\n", "hook BACKUP\nstop app\nstop disk\n", s.prober, s.vm1},
		{"db", GroupAddress(0), false, "start data\nstart volume\ndb MASTER\n", "db BACKUP\nstop volume\nstop data\n", db, s.vm2},
	}
	for _, g := range s.groups {
		s.eventually(s.vm1, "vipd transfer -g "+g.name+" "+g.holder.Host.Name)
	}
	s.settle()
	s.clearTraces()
	return s
}

func (s *releaseSite) standby(g *siteGroup) *System {
	if g.holder == s.vm1 {
		return s.vm2
	}
	return s.vm1
}

// settle waits until both hosts report that all is well, which includes the services and the members' versions.
func (s *releaseSite) settle() {
	s.Helper()
	s.eventually(s.vm1, "vipd status --check")
	s.eventually(s.vm2, "vipd status --check")
}

func (s *releaseSite) clearTraces() {
	s.run(s.vm1, ": >/out/trace")
	s.run(s.vm2, ": >/out/trace")
}

// installLine returns a shell line that replaces the binary as a package manager does.
func installLine(file string) string {
	return "install " + file + " /usr/bin/vipd.new && mv /usr/bin/vipd.new /usr/bin/vipd"
}

// restartInto installs an edition on all hosts with `vipd restart`, and checks that the services have not noticed.
func (s *releaseSite) restartInto(e edition) {
	s.Helper()
	s.Logf("restart from %s into %s", s.runs.version, e.version)
	for _, g := range s.groups {
		var outcome control.Restarted
		out := s.run(g.holder, installLine("/opt/"+e.version)+" && vipd restart -o json")
		if json.Unmarshal([]byte(out), &outcome) != nil || outcome.Previous != s.runs.version || outcome.Version != e.version ||
			!slices.Equal(outcome.Kept, []string{g.name}) || len(outcome.Lost) > 0 {
			s.fatal("%s should go from %s to %s and keep the group %s:\n%s", g.holder.Host, s.runs.version, e.version, g.name, out)
		}
		s.eventually(g.holder, runsInstalled("vipd")+" && "+runsInstalled("vipd-scripts"))
	}
	e.putAt(s.T, s.witness)
	witness := s.Hosts[2]
	if _, err := witness.Run(s.Context(), witness.vipdArgs("restart")...); err != nil {
		s.Fatal(err)
	}
	s.runs = e
	s.settle()
	for _, on := range []*System{s.vm1, s.vm2} {
		if trace := on.Read("out/trace"); trace != "" {
			s.fatal("the restart into %s has run this on %s:\n%s", e.version, on.Host, trace)
		}
		if log := on.Read("out/log"); strings.Contains(log, "as after a crash") || strings.Contains(log, "arming a new one") {
			s.fatal("%s has not taken over the record or the gate on %s", e.version, on.Host)
		}
	}
}

// undisturbed checks that do moves no VIP and breaks no connection.
func (s *releaseSite) undisturbed(do func()) {
	s.Helper()
	var hangUps []func() error
	for _, g := range s.groups {
		hangUps = append(hangUps, s.converse(g))
	}
	began := time.Now()
	do()
	for i, g := range s.groups {
		if err := hangUps[i](); err != nil {
			s.fatal("the connection to the group %s is lost: %v", g.name, err)
		}
		if seen := g.prober.Timeline(g.prober.At(began)); slices.ContainsFunc(seen.Spans(), func(span Span) bool {
			return span.Answered&^seen.set(g.holder.Host.Name) != 0
		}) {
			s.fatal("another host than %s has answered for the group %s: %s", g.holder.Host, g.name, seen.Summary())
		}
	}
}

// converse connects the client to the holder, through the standby if the group relays, and exchanges lines until
// hangUp is called. Unlike a [PersistentLoad], it waits out a stall of the machine.
func (s *releaseSite) converse(g *siteGroup) (hangUp func() error) {
	s.Helper()
	entrance := g.holder.Host
	if g.relays {
		entrance = s.standby(g).Host
	}
	if err := s.Client.IP(fmt.Sprintf("route replace %s via %s", g.address, entrance.Address)); err != nil {
		s.Fatal(err)
	}
	address := netip.AddrPortFrom(g.address, 7).String()
	var listener net.Listener
	if err := g.holder.Host.Within(func() (err error) { listener, err = net.Listen("tcp4", address); return err }); err != nil {
		s.Fatal(err)
	}
	defer listener.Close()
	var client net.Conn
	if err := s.Client.Within(func() (err error) { client, err = net.DialTimeout("tcp4", address, long); return err }); err != nil {
		s.fatal("connect to the group %s through %s: %v", g.name, entrance, err)
	}
	server, err := listener.Accept()
	if err != nil {
		s.Fatal(err)
	}
	go io.Copy(server, server)
	answers := bufio.NewReader(client)
	exchange := func() error {
		client.SetDeadline(time.Now().Add(long))
		if _, err := io.WriteString(client, "ping\n"); err != nil {
			return err
		}
		_, err := answers.ReadString('\n')
		return err
	}
	stop, result := make(chan struct{}), make(chan error, 1)
	go func() {
		for {
			select {
			case <-stop:
				result <- exchange()
				return
			case <-time.After(10 * time.Millisecond):
				if err := exchange(); err != nil {
					result <- err
					return
				}
			}
		}
	}()
	hangUp = sync.OnceValue(func() error {
		defer server.Close()
		defer client.Close()
		close(stop)
		return <-result
	})
	s.Cleanup(func() { hangUp() })
	return hangUp
}

// switchOver moves each group to its standby, and checks that exactly its services and hooks run, in their order.
func (s *releaseSite) switchOver() {
	s.Helper()
	for _, g := range s.groups {
		from, to := g.holder, s.standby(g)
		s.run(from, "vipd transfer -g "+g.name+" "+to.Host.Name)
		g.holder = to
		s.settle()
		if WaitFor(long, func() (bool, error) {
			return from.Read("out/trace") == g.stops && to.Read("out/trace") == g.starts, nil
		}) != nil {
			s.fatal("the switchover of the group %s by version %s has run\n%swant\n%sand on the successor\n%swant\n%s",
				g.name, s.runs.version, from.Read("out/trace"), g.stops, to.Read("out/trace"), g.starts)
		}
		s.clearTraces()
	}
}

// Each version continues from the record of the other: once with services that it has started itself, and once with
// those of the other.
func TestRestartBetweenReleasesKeepsServicesAndConnections(t *testing.T) {
	t.Parallel()
	previous, current := buildPrevious(t), buildCurrent(t)
	s := newReleaseSite(t, previous, current)
	s.undisturbed(func() {
		s.restartInto(current)
		s.restartInto(previous)
		s.restartInto(current)
	})
	s.switchOver()
	s.undisturbed(func() { s.restartInto(previous) })
	s.switchOver()
	for _, g := range s.groups {
		if seen := g.prober.Timeline(0); seen.Overlap() != 0 {
			t.Errorf("two hosts answered for the group %s: %v", g.name, seen.Overlaps())
		}
	}
}
