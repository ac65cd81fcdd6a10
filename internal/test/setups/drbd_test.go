//go:build kernels

package setups

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/test/lab"
)

const mirrorDetect = 5 * time.Second

// mirror is PostgreSQL on DRBD in two guests, with a witness and a power switch.
type mirror struct {
	*site
	guests  []*guest
	witness *lab.Host

	switchFails atomic.Bool
}

// switchAgent takes the place of fence_ipmilan. Its device is [mirror.startPowerSwitch].
const switchAgent = `#!/bin/sh
while IFS== read -r name value; do
	case $name in action) action=$value ;; ip) bmc=$value ;; esac
done
if [ "$action" = metadata ]; then
	echo '<resource-agent name="switch"><parameters><parameter name="ip"/><parameter name="password"/></parameters></resource-agent>'
	exit
fi
status=$(curl --silent --fail --max-time 10 "http://10.11.12.100/$action/$bmc") || exit 1
exit "$status"`

// startPowerSwitch answers with the exit status of a fence agent.
func (m *mirror) startPowerSwitch() {
	routes := http.NewServeMux()
	for i, g := range m.guests {
		bmc := fmt.Sprint("10.11.12.", 101+i)
		routes.HandleFunc("/status/"+bmc, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, map[bool]int{false: 0, true: 2}[g.isOff()])
		})
		routes.HandleFunc("/off/"+bmc, func(w http.ResponseWriter, _ *http.Request) {
			if m.switchFails.Load() {
				fmt.Fprint(w, 1)
				return
			}
			g.cutPower()
			fmt.Fprint(w, 0)
		})
	}
	var listener net.Listener
	m.must(m.Client.Within(func() (err error) { listener, err = net.Listen("tcp4", ":80"); return err }))
	server := &http.Server{Handler: routes}
	go server.Serve(listener)
	m.t.Cleanup(func() { server.Close() })
}

// steps returns the commands under a heading in the comment of the recipe's vipd.yaml.
func (m *mirror) steps(heading string) string {
	found := regexp.MustCompile(`(?m)^# ` + heading + `.*\n((?:#   .*\n)+)`).FindStringSubmatch(m.example(m.Hosts[0], "drbd/vipd.yaml"))
	if found == nil {
		m.t.Fatalf("the recipe has no steps under %q", heading)
	}
	return strings.NewReplacer("#   apt install", ":", "#   ", "").Replace(found[1])
}

// install returns the script that installs the recipe in a guest. Apart from the devices, it changes only the two
// timeouts after which a host is switched off, since an emulated CPU stalls for seconds.
func (m *mirror) install(g *guest) string {
	adapt := strings.NewReplacer(
		"fence_ipmilan", "fence_switch",
		"/dev/disk/by-id/local", "/dev/nvme0n2",
		"detect: 2s", "detect: "+mirrorDetect.String(),
		"ping-timeout 30", "ping-timeout 75",
	)
	script := writeFile("/usr/sbin/fence_switch", switchAgent)
	for _, name := range []string{"vipd.yaml", "postgresql.res", "srv-db.mount", "switch-peer-off.sh"} {
		script += writeFile(name, adapt.Replace(m.example(g.Host, "drbd/"+name)))
	}
	return script + `
		cp vipd.yaml /etc/vipd/
		chmod +x /usr/sbin/fence_switch
		echo password=secret | install -m 600 /dev/stdin /etc/vipd/fence.key
		echo 'host all all 10.11.12.100/32 trust' >>/etc/postgresql/15/main/pg_hba.conf
	` + m.steps("On both hosts")
}

func newMirror(t *testing.T) *mirror {
	m := &mirror{site: newSite(t, "10.11.12.20")}
	m.guests = m.bootGuests(2)
	m.startPowerSwitch()
	m.onEach(m.guests, m.install)
	first, second := m.guests[0], m.guests[1]
	first.sh(m.steps("On one host"))
	m.note("the disk is ready")
	m.onEach(m.guests, func(*guest) string { return startChecked })
	first.sh("vipd init")
	m.eventually("the table is created", func() error {
		_, err := m.query(t.Context(), "create table if not exists writes (number int)")
		return err
	})
	token := first.sh("vipd token create --uses 2 2>/dev/null")
	second.sh("vipd join 10.11.12.4 --token " + token)
	m.witness = m.startWitness(m.Hosts[2], mirrorDetect)
	_, err := m.command(m.witness, "join", "10.11.12.4", "--token", token)
	m.must(err)
	m.onEach(m.guests, func(*guest) string { return "sync" }) // a power cut must not undo the installation
	m.note("the cluster is formed")
	m.startWriter(500*time.Millisecond, func(ctx context.Context, number int) error {
		_, err := m.query(ctx, fmt.Sprintf("insert into writes values (%d)", number))
		return err
	})
	return m
}

func (m *mirror) query(ctx context.Context, sql string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return m.Client.Run(ctx, "psql", "-XAt", "host=10.11.12.20 user=postgres sslmode=disable connect_timeout=5", "-c", sql)
}

func (m *mirror) awaitDisks() {
	m.t.Helper()
	m.guests[0].await("both disks are up to date", "drbdadm dstate 0 | grep -x UpToDate/UpToDate")
}

// settle waits until both disks are up to date and all is well, and checks that no acknowledged write is lost.
func (m *mirror) settle() (primary, standby *guest) {
	m.t.Helper()
	m.awaitDisks()
	i := slices.Index(m.Hosts, m.awaitHealth(m.witness))
	m.awaitWrites()
	acks := m.acknowledged()
	out, err := m.query(m.t.Context(), "select number from writes")
	m.must(err)
	rows := strings.Fields(out)
	for _, a := range acks {
		if !slices.Contains(rows, strconv.Itoa(a.number)) {
			m.t.Fatalf("the acknowledged write %d is lost", a.number)
		}
	}
	m.note(fmt.Sprintf("%s has all %d acknowledged writes", m.guests[i], len(acks)))
	return m.guests[i], m.guests[1-i]
}

// breakLink stops the replication, and nothing else, until the guest boots again.
func (g *guest) breakLink() {
	g.site.t.Helper()
	g.sh(`nft 'table ip broken {
		chain in { type filter hook input priority 0; tcp sport 7789 drop; tcp dport 7789 drop; }
		chain out { type filter hook output priority 0; tcp sport 7789 drop; tcp dport 7789 drop; }
	}'`)
}

// The faults share one pair of guests, which takes minutes to set up. Each must leave all acknowledged writes.
func TestDRBDKeepsAcknowledgedWrites(t *testing.T) {
	m := newMirror(t)
	m.awaitDisks()
	m.awaitQuiet([]*lab.Host{m.witness}, m.guests...)
	for _, fault := range []func(primary, standby *guest){
		m.switchOver,
		m.stopStandby,
		m.cutPrimaryPower,
		m.isolatePrimary,
		m.breakLinkThenPrimary,
		m.breakLinkWithoutFencing,
	} {
		fault(m.settle())
	}
	m.settle()
}

func (m *mirror) switchOver(primary, standby *guest) {
	m.measure("switchover", func() { primary.sh("vipd transfer") })
	if standby.isOff() || primary.isOff() {
		m.t.Fatal("a switchover has switched a host off")
	}
}

// stopStandby stops DRBD as a shutdown does. The standby marks its disk as outdated, so it needs no fencing.
func (m *mirror) stopStandby(_, standby *guest) {
	m.measure("the standby stops DRBD", func() { standby.sh("systemctl stop drbd@0.service") })
	m.awaitWarning(m.witness, "drbd")
	standby.sh("systemctl start drbd@0.target")
}

func (m *mirror) cutPrimaryPower(primary, _ *guest) {
	m.measure("the primary loses power", primary.cutPower)
	primary.powerOn()
}

func (m *mirror) isolatePrimary(primary, _ *guest) {
	m.measure("the primary loses its network", func() { m.must(primary.Crash()) })
	if !primary.isOff() {
		m.t.Fatal("the old primary still runs")
	}
	m.must(primary.Heal())
	primary.powerOn()
}

// breakLinkThenPrimary leaves vipd with a quorum whose only host has stale data.
func (m *mirror) breakLinkThenPrimary(primary, stale *guest) {
	m.measure("the replication link breaks", primary.breakLink)
	if !stale.isOff() {
		m.t.Fatal("the primary writes alone, and the standby still runs")
	}
	stale.powerOn()
	stale.await("DRBD waits for its peer", "drbdadm cstate 0 | grep -x WFConnection")
	m.awaitWrites()
	primary.cutPower()
	stale.await("vipd has tried to promote it", "journalctl --boot --unit drbd-promote@0 | grep -E 'Finished|Skipped'")
	if role := stale.sh("drbdadm role 0"); role != "Secondary/Unknown" {
		m.t.Fatalf("the host with stale data is %s", role)
	}
	m.note("the host with stale data stays secondary")
	primary.powerOn()
	m.awaitWrites()
	m.awaitDisks()
	stale.sh("vipd resume") // ends the back-off after the refused start
}

// breakLinkWithoutFencing makes the primary wait. It acknowledges nothing, so the standby may take over when it dies.
func (m *mirror) breakLinkWithoutFencing(primary, _ *guest) {
	m.switchFails.Store(true)
	m.measure("the link breaks, fencing fails, and the primary dies", func() {
		primary.breakLink()
		primary.await("DRBD calls its handler", "pgrep --full '[s]witch-peer-off'")
		if _, err := m.query(m.t.Context(), "insert into writes values (0)"); err == nil {
			m.t.Fatal("the primary has acknowledged a write alone")
		}
		primary.cutPower()
		m.switchFails.Store(false)
	})
	primary.powerOn()
}
