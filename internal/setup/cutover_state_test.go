package setup

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// migration returns the pair after the first steps of a cutover and its rollback.
func migration(t *testing.T, dir string, p pairModel, steps int) pairModel {
	t.Helper()
	for i, step := range []struct {
		host    int
		command string
	}{{1, asBackup}, {0, asMaster}, {1, "vipd join"}, {0, asRollback}, {1, asRollback}}[:steps] {
		if step.command == "vipd join" {
			p.join(step.host)
		} else if err := newTerminal(t, dir, &p, step.host).enter(t.Context(), step.command); err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
	}
	return p
}

// The steps of a migration.
const (
	backupIsCutOver = iota + 1
	masterIsCutOver
	backupHasJoined
	holderIsBack
	bothAreBack
)

// What a command does: it succeeds, or its hint names what leads on.
const (
	done          = ""
	backupsFirst  = "`vipd cutover` on each backup first"
	backupFirst   = "`vipd cutover` there first"
	omitIPs       = "omit the IPs: run `vipd cutover`"
	createToken   = "`vipd token create`"
	startVipd     = "run `systemctl start vipd.service`"
	afresh        = "run `vipd cutover --rollback`, and repeat"
	holderFirst   = "`vipd cutover --rollback` there first"
	rollBackToo   = "`vipd cutover --rollback` here too"
	rollBackThere = "`vipd cutover --rollback` there, and cut"
)

func TestCutoverCommandsInEachState(t *testing.T) {
	type results [3]string // of cutoverCommands
	isTrial := func(h hostModel) bool { return h.holds }
	isFrozen := func(h hostModel) bool { return h.frozen }
	isDead := func(h hostModel) bool { return !h.keepalived }
	isTakenOver := func(h hostModel) bool { return h.holds && h.trial == "" }
	states := []struct {
		name                    string
		steps, host             int
		killedWhen              func(hostModel) bool // the host's cutover, which follows the steps
		asIs, stopped, rebooted results
	}{
		{
			"keepalived's master", 0, 0, nil,
			results{backupsFirst, backupFirst, done},
			results{backupsFirst, backupFirst, done},
			results{done, omitIPs, done},
		},
		{
			"keepalived's backup", 0, 1, nil,
			results{done, omitIPs, done},
			results{done, omitIPs, done},
			results{done, omitIPs, done},
		},
		{
			"backup with a frozen keepalived", 0, 1, isFrozen,
			results{done, omitIPs, done},
			results{done, omitIPs, done},
			results{done, omitIPs, done},
		},
		{
			"backup with a dead keepalived", 0, 1, isDead,
			results{done, omitIPs, done},
			results{done, omitIPs, done},
			results{done, omitIPs, done},
		},
		{
			"backup that waits for the master", backupIsCutOver, 1, nil,
			results{done, omitIPs, done},
			results{done, omitIPs, done},
			results{done, omitIPs, done},
		},
		{
			"master whose backup waits", backupIsCutOver, 0, nil,
			results{backupsFirst, done, done},
			results{backupsFirst, done, done},
			results{backupsFirst, done, done},
		},
		{
			"master in its trial", backupIsCutOver, 0, isTrial,
			results{backupsFirst, done, done},
			results{backupsFirst, done, done},
			results{afresh, afresh, done},
		},
		{
			"master with a frozen keepalived", backupIsCutOver, 0, isFrozen,
			results{backupsFirst, done, done},
			results{backupsFirst, done, done},
			results{afresh, afresh, done},
		},
		{
			"master with a dead keepalived", backupIsCutOver, 0, isDead,
			results{backupsFirst, done, done},
			results{backupsFirst, done, done},
			results{afresh, afresh, done},
		},
		{
			"holder that would boot keepalived", backupIsCutOver, 0, isTakenOver,
			results{done, done, done},
			results{afresh, afresh, done},
			results{afresh, afresh, done},
		},
		{
			"holder without a standby", masterIsCutOver, 0, nil,
			results{createToken, createToken, done},
			results{startVipd, startVipd, done},
			results{createToken, createToken, done},
		},
		{
			"backup that has not joined", masterIsCutOver, 1, nil,
			results{done, omitIPs, holderFirst},
			results{done, omitIPs, holderFirst},
			results{done, omitIPs, holderFirst},
		},
		{
			"holder", backupHasJoined, 0, nil,
			results{createToken, createToken, done},
			results{startVipd, startVipd, holderFirst},
			results{createToken, createToken, holderFirst},
		},
		{
			"standby", backupHasJoined, 1, nil,
			results{createToken, createToken, holderFirst},
			results{startVipd, startVipd, holderFirst},
			results{createToken, createToken, holderFirst},
		},
		{
			"master after its rollback", holderIsBack, 0, nil,
			results{backupsFirst, rollBackThere, done},
			results{backupsFirst, rollBackThere, done},
			results{backupsFirst, rollBackThere, done},
		},
		{
			"standby after the holder's rollback", holderIsBack, 1, nil,
			results{rollBackToo, rollBackToo, done},
			results{startVipd, startVipd, done},
			results{rollBackToo, rollBackToo, done},
		},
	}
	for _, s := range states {
		t.Run(s.name, func(t *testing.T) {
			dir := testkit.MemoryDir(t)
			synctest.Test(t, func(t *testing.T) {
				asIs := migration(t, dir, underKeepalived(), s.steps)
				if s.killedWhen != nil {
					m := newTerminal(t, dir, &asIs, s.host)
					err := m.enter(t.Context(), []string{asMaster, asBackup}[s.host])
					at := slices.IndexFunc(m.passed, func(p pairModel) bool { return s.killedWhen(p.hosts[s.host]) })
					if at < 0 {
						t.Fatalf("the cutover has not passed through that state: %v", err)
					}
					asIs = m.passed[at]
				}
				stopped, rebooted := asIs, asIs
				stopped.stopVipd(s.host)
				stopped.settle()
				rebooted.reboot(s.host)
				rebooted.settle()
				for i, command := range cutoverCommands {
					expect(t, dir, "as it is", asIs, s.host, command, s.asIs[i])
					expect(t, dir, "with vipd stopped", stopped, s.host, command, s.stopped[i])
					expect(t, dir, "after a reboot", rebooted, s.host, command, s.rebooted[i])
				}
			})
		})
	}
}

// expect runs a command, and again with Ctrl-C at each change, which must then do all or nothing.
func expect(t *testing.T, dir, variant string, before pairModel, host int, command, want string) {
	t.Helper()
	after := before
	m := newTerminal(t, dir, &after, host)
	err := m.enter(t.Context(), command)
	switch h := after.hosts[host]; {
	case (err == nil) != (want == done), !strings.Contains(hint.Of(err), want):
		t.Errorf("%s, %s: %q, want %q", variant, command, hint.Text(err), want)
	case err != nil && after != before:
		t.Errorf("%s, %s was refused, but has changed\n%+v\nto\n%+v", variant, command, before, after)
	case after.hosts[0].isMaster() == after.hosts[1].isMaster() && err == nil:
		t.Errorf("%s, %s does not leave one master: %+v", variant, command, after)
	case err == nil && !h.isSettledWith(command):
		t.Errorf("%s, %s leaves %+v", variant, command, h)
	}
	for at := 1; at <= m.changes; at++ {
		p := before
		interrupted := newTerminal(t, dir, &p, host)
		ctx, cancel := context.WithCancel(t.Context())
		interrupted.before = func() error {
			if interrupted.changes == at {
				cancel()
			}
			return nil
		}
		err := interrupted.enter(ctx, command)
		cancel()
		d, _ := diag.Of(err)
		if (err == nil && p != after) || (err != nil && (p != before || d.Code != diag.CodeSetupInterrupted)) {
			t.Errorf("%s, %s with Ctrl-C at change %d: %v\n%+v\nwas\n%+v", variant, command, at, err, p, before)
		}
	}
}

// isSettledWith reports whether only one program manages the VIP, now and after a reboot.
func (h hostModel) isSettledWith(command string) bool {
	isBack := command == asRollback
	startsVRRP := (h.keepalivedEnabled || h.byCommand) && h.conf == withVRRP
	isClean := h.trial == "" && h.dropIn == "" && !h.frozen && (!isBack || h.cluster+h.origin+h.savedConf == "")
	return isClean && h.vrrp == isBack && startsVRRP == isBack && h.vipd != isBack && h.vipdEnabled != isBack
}

var (
	namesCommand    = regexp.MustCompile("`(vipd|systemctl) [^`]+`")
	stopsKeepalived = regexp.MustCompile(`(stop|restart|--now) keepalived`)
)

func TestCutoverAndRollbackInAnyOrderLeaveOneMaster(t *testing.T) {
	tier.CI(t)
	search(t, func(*pairModel) {})
}

func TestCutoverAndRollbackOfOtherSetUpsLeaveOneMaster(t *testing.T) {
	tier.Verify(t)
	for name, vary := range map[string]func(*pairModel){
		"behind a load balancer": func(p *pairModel) { p.isBlind = true },
		"with LVS":               func(p *pairModel) { p.balances = true },
		"from rc.local":          startFromRCLocal,
	} {
		t.Run(name, func(t *testing.T) { search(t, vary) })
	}
}

// search follows every command on both hosts, with stops and reboots between them. One may be killed at any change.
func search(t *testing.T, vary func(*pairModel)) {
	inBubble(t, func(t *testing.T, dir string) {
		start := underKeepalived()
		vary(&start)
		ways := map[pairModel]string{start: ""}
		for queue := []pairModel{start}; len(queue) > 0; queue = queue[1:] {
			successors(t, dir, queue[0], func(step string, next pairModel) {
				way := ways[queue[0]] + "\n" + step
				if next.hosts[0].isMaster() && next.hosts[1].isMaster() {
					t.Fatalf("two masters after:%s", way)
				}
				if _, seen := ways[next]; !seen {
					ways[next] = way
					queue = append(queue, next)
				}
			})
		}
		t.Log(len(ways), "states")
	})
}

func startFromRCLocal(p *pairModel) {
	for i := range p.hosts {
		p.hosts[i].byCommand = true
		p.hosts[i].keepalivedEnabled = false
	}
}

func successors(t *testing.T, dir string, from pairModel, visit func(step string, next pairModel)) {
	for host, h := range from.hosts {
		try := func(step string, do func(*pairModel)) {
			p := from
			do(&p)
			p.settle()
			p.isWarned = p.isWarned && p.hosts[0].cluster+p.hosts[1].cluster != ""
			visit(fmt.Sprintf("vm%d: %s", host+1, step), p)
		}
		try("vipd join", func(p *pairModel) { p.join(host) })
		try("stop vipd", func(p *pairModel) { p.stopVipd(host) })
		if !from.isWarned || h.cluster == "" {
			try("reboot", func(p *pairModel) { p.reboot(host) })
			try("start vipd", func(p *pairModel) { p.hosts[host].vipd = h.vipd || h.vipdEnabled })
		}
		for _, command := range cutoverCommands {
			var passed []pairModel
			try(command, func(p *pairModel) {
				m := newTerminal(t, dir, p, host)
				err := m.enter(t.Context(), command)
				passed = m.passed
				leadsOn := namesCommand.MatchString(hint.Of(err)) && !stopsKeepalived.MatchString(hint.Of(err))
				if err != nil && !leadsOn && !errors.Is(err, errCannotPause) {
					t.Fatalf("%s in %+v: %s", command, from, hint.Text(err))
				}
			})
			if from.hadKill {
				continue
			}
			for at, left := range passed {
				left.hadKill = true
				try(fmt.Sprint(command, ", killed at change ", at+1), func(p *pairModel) { *p = left })
			}
		}
	}
}
