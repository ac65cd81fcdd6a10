//go:build kernels

package setups

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// mirror is PostgreSQL on DRBD in two guests, with a witness in a third and a power switch.
type mirror struct {
	*site
	guests  []*guest
	witness *guest

	switchFails atomic.Bool
}

// mirrorDetect replaces the recipe's detect of 2s, since an emulated CPU stalls for seconds.
const mirrorDetect = "5s"

// offlineApt takes the place of apt. The guests' image has the packages, except for those of the fence agent.
const offlineApt = `apt() {
	[ "$1" = install ]
	for package in "${@:2}"; do
		case $package in
		fence-agents) install /root/switch-agent /usr/sbin/fence_ipmilan ;;
		ipmitool) ;;
		*) dpkg --status "$package" >/dev/null ;;
		esac
	done
}
`

func (m *mirror) setUpSteps() section   { return m.section("recipes.md", "Set up DRBD") }
func (m *mirror) fencingSteps() section { return m.section("recipes.md", "Test DRBD's fencing") }
func (m *mirror) replaceSteps() section {
	return m.section("recipes.md", "Replace a DRBD disk or host")
}

// commented returns the commands under a heading in the comment of the recipe's vipd.yaml.
func (m *mirror) commented(heading string) string {
	found := regexp.MustCompile(`(?m)^# ` + heading + `.*\n((?:#   .*\n)+)`).FindStringSubmatch(m.example("drbd/vipd.yaml"))
	if found == nil {
		m.t.Fatalf("the recipe has no steps under %q", heading)
	}
	return strings.ReplaceAll(found[1], "#   ", "")
}

// install follows steps 1 to 3 of the set-up. Apart from the disk and the password, it changes only the two timeouts
// after which a host is switched off.
func (m *mirror) install(guests ...*guest) {
	m.t.Helper()
	steps := m.setUpSteps()
	script := writeFile("switch-agent", switchAgent) + offlineApt
	script += strings.Replace(steps.block(1), "BMC-PASSWORD", switchPassword, 1)
	script += "sed -i 's/detect: 2s/detect: " + mirrorDetect + "/' vipd.yaml\n"
	script += "sed -i 's|/dev/disk/by-id/local|/dev/nvme0n2|; s/ping-timeout 30/ping-timeout 75/' postgresql.res\n"
	script += m.commented("On both hosts")
	script += steps.span("cat ") + " | grep -F 'version: 8.4'\n"
	script += "echo 'host all all 10.11.12.100/32 trust' >>" + steps.span("/etc/postgresql")
	m.onEach(guests, func(*guest) string { return script })
}

func newMirror(t *testing.T) *mirror {
	m := &mirror{site: newSite(t, "10.11.12.20")}
	all := m.bootGuests(3)
	m.guests = all[:2]
	m.witness = all[2]
	m.startPowerSwitch()
	m.install(m.guests...)
	m.guests[0].sh(m.commented("On one host"))
	m.note("the disk is ready")

	m.startVipd(m.guests)
	m.typeSession(m.formSteps().block(2), prompts{"vm1": all[0].terminal, "vm2": all[1].terminal})
	joinWitness := strings.Replace(m.setUpSteps().block(2), "--detect 2s", "--detect "+mirrorDetect, 1)
	m.typeSession(joinWitness, prompts{"vm3": m.witness.terminal})
	m.onEach(all, func(*guest) string { return "sync" }) // a power cut must not undo the installation
	m.note("the cluster is formed")

	m.eventually("the table is created", func() error {
		_, err := m.query(t.Context(), "create table if not exists writes (number int)")
		return err
	})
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
	steps := m.fencingSteps()
	m.guests[0].awaitOutput(steps.span("drbdadm"), steps.span("UpToDate"))
}

// settle waits until both disks are up to date and all is well, and checks that no acknowledged write is lost.
func (m *mirror) settle() (primary, standby *guest) {
	m.t.Helper()
	m.awaitDisks()
	i := slices.Index(m.Hosts, m.witness.awaitHealth())
	m.terminal(m.Client).await("PostgreSQL answers", m.fencingSteps().span("pg_isready"))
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
func (m *mirror) breakLink(g *guest) {
	m.t.Helper()
	g.sh(m.fencingSteps().block(1))
}

// The faults share one set of guests, which takes minutes to set up. Each must leave all acknowledged writes.
func TestDRBDKeepsAcknowledgedWrites(t *testing.T) {
	m := newMirror(t)
	m.awaitDisks()
	m.awaitQuiet(m.guests[0].terminal, m.guests[1].terminal, m.witness.terminal)
	for _, fault := range []func(primary, standby *guest){
		// After each replacement, the new copy of the data must serve.
		m.replaceDisk,
		m.switchOver,
		m.replaceHost,
		m.cutPrimaryPower,
		m.stopStandby,
		// The guide asks for both faults on both hosts. Only the loss of the network changes the holder.
		m.isolatePrimary,
		m.breakLinkAndRepair,
		m.isolatePrimary,
		m.breakLinkThenPrimary,
		m.breakLinkWithoutFencing,
	} {
		fault(m.settle())
	}
	m.settle()
}

func (m *mirror) replaceDisk(_, standby *guest) {
	steps := m.replaceSteps()
	m.measure("the standby gets a new disk", func() {
		standby.sh(steps.span("systemctl stop"))
		standby.sh("blkdiscard --force --zeroout /dev/nvme0n2; sed -i s/nvme0n2/nvme0n3/ " + steps.span("/etc/drbd.d"))
		standby.sh(steps.span("drbdadm create-md"))
		standby.sh(steps.span("systemctl start"))
		standby.sh("sync")
		m.awaitDisks()
	})
}

// replaceHost puts a new machine in the standby's place. The general steps call a member vm1, the new machine vm3,
// and the service apache2.
func (m *mirror) replaceHost(primary, standby *guest) {
	steps := m.section("hosts.md", "Replace a host")
	terminals := prompts{"vm1": primary.terminal, "vm3": standby.terminal}
	adapt := strings.NewReplacer(
		"apache2", "drbd-promote@0.service srv-db.mount postgresql@15-main.service",
		"10.11.12.4", primary.Address.String(),
	)
	m.measure("a new machine replaces the standby", func() {
		standby.cutPower()
		primary.awaitOutput(m.replaceSteps().span("drbdadm dstate"), m.replaceSteps().span("UpToDate/Out"))
		standby.startNewMachine()
		standby.awaitBoot()
		m.install(standby)
		files := primary.sh("tar -C /etc -cz vipd | base64 -w 0")
		standby.sh("echo " + files + " | base64 -d | tar -C /etc -xz")
		m.typeSession(adapt.Replace(steps.block(1)), terminals)
		m.typeSession(adapt.Replace(steps.block(2)), terminals)
		standby.sh("sync")
		m.awaitDisks()
	})
	m.awaitQuiet(primary.terminal, standby.terminal)
	m.typeSession(steps.block(3), terminals)
}

func (m *mirror) switchOver(primary, standby *guest) {
	m.measure("switchover", primary.transfer)
	if standby.isOff() || primary.isOff() {
		m.t.Fatal("a switchover has switched a host off")
	}
}

// stopStandby stops DRBD as a shutdown does. The standby marks its disk as outdated, so it needs no fencing.
func (m *mirror) stopStandby(_, standby *guest) {
	m.measure("the standby stops DRBD", func() { standby.sh("systemctl stop drbd@0.service") })
	m.witness.awaitWarning("drbd")
	standby.sh("systemctl start drbd@0.target")
}

func (m *mirror) cutPrimaryPower(primary, standby *guest) {
	m.measure("the primary loses power", primary.cutPower)
	standby.explain(primary.Name)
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

// breakLinkWithFencing returns when the primary writes alone.
func (m *mirror) breakLinkWithFencing(primary, standby *guest) {
	m.measure("the replication link breaks", func() { m.breakLink(primary) })
	if !standby.isOff() {
		m.t.Fatal("the primary writes alone, and the standby still runs")
	}
}

func (m *mirror) breakLinkAndRepair(primary, standby *guest) {
	m.breakLinkWithFencing(primary, standby)
	primary.sh(m.fencingSteps().span("nft delete"))
	standby.powerOn()
}

// breakLinkThenPrimary leaves vipd with a quorum whose only host has stale data.
func (m *mirror) breakLinkThenPrimary(primary, stale *guest) {
	m.breakLinkWithFencing(primary, stale)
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
		m.breakLink(primary)
		primary.await("DRBD calls its handler", "pgrep --full '[s]witch-peer-off'")
		if _, err := m.query(m.t.Context(), "insert into writes values (0)"); err == nil {
			m.t.Fatal("the primary has acknowledged a write alone")
		}
		primary.cutPower()
		m.switchFails.Store(false)
	})
	primary.powerOn()
}
