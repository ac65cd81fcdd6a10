package setup

import (
	"errors"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/keepalived/cutover"
	"github.com/vipd/vipd/test/testkit"
)

// inBubble runs a test in which waits take no time.
func inBubble(t *testing.T, test func(t *testing.T, dir string)) {
	t.Helper()
	dir := testkit.MemoryDir(t)
	synctest.Test(t, func(t *testing.T) { test(t, dir) })
}

func TestCutoverStopsKeepalivedOnlyAfterVipdHolds(t *testing.T) {
	inBubble(t, func(t *testing.T, dir string) {
		p := migration(t, dir, underKeepalived(), backupIsCutOver)
		m := newTerminal(t, dir, &p, 0)
		m.before = func() error {
			if m.frozen && (!m.holds || m.trial == "") {
				t.Errorf("keepalived is being killed in %+v", *m.hostModel)
			}
			return nil
		}
		if err := m.enter(t.Context(), asMaster); err != nil || m.killed != 1 || !m.holds || m.other.cluster != "" {
			t.Errorf("%v: %+v", err, p)
		}
	})
}

func TestCutoverReturnsToKeepalivedFromEveryStep(t *testing.T) {
	for _, vary := range []func(*pairModel){
		func(*pairModel) {}, startFromRCLocal, func(p *pairModel) { p.balances = true },
	} {
		inBubble(t, func(t *testing.T, dir string) {
			start := underKeepalived()
			vary(&start)
			before := migration(t, dir, start, backupIsCutOver)
			for failing, finished := 1, false; !finished; failing++ {
				p := before
				m := newTerminal(t, dir, &p, 0)
				m.before = func() error {
					if m.changes == failing {
						return errFailing
					}
					return nil
				}
				err := m.enter(t.Context(), asMaster)
				finished = err == nil
				if !finished && p != before {
					t.Errorf("change %d: %v\n%+v\nwant\n%+v", failing, err, p, before)
				}
			}
			if back := migration(t, dir, start, bothAreBack); back != start {
				t.Errorf("after the rollback:\n%+v\nwant\n%+v", back, start)
			}
		})
	}
}

func TestCutoverKeepsKeepalivedFromRCLocalFromReturning(t *testing.T) {
	inBubble(t, func(t *testing.T, dir string) {
		p := underKeepalived()
		startFromRCLocal(&p)
		p = migration(t, dir, p, backupHasJoined)
		p.reboot(1)
		if p.hosts[0].keepalived || p.hosts[1].keepalived {
			t.Errorf("%+v", p)
		}
	})
}

func TestCutoverWithholdsTheFileIfSomethingElseStartsTheUnit(t *testing.T) {
	inBubble(t, func(t *testing.T, dir string) {
		p := underKeepalived()
		p.hosts[1].keepalivedEnabled = false
		p = migration(t, dir, p, backupHasJoined)
		if p.hosts[0].conf != withVRRP || p.hosts[1].conf != "" {
			t.Errorf("%+v", p)
		}
	})
}

// A finished cutover may have saved no origin, and left such a keepalived running.
func TestCutoverCompletesAndRollsBackOneWithoutAStoredOrigin(t *testing.T) {
	inBubble(t, func(t *testing.T, dir string) {
		earlier := migration(t, dir, underKeepalived(), backupHasJoined)
		earlier.hosts[0].origin = ""
		earlier.hosts[1].origin = ""
		expect(t, dir, "without an origin", earlier, 0, asRollback, done)
		earlier.hosts[0].byCommand = true
		earlier.hosts[0].startKeepalived()
		expect(t, dir, "beside keepalived", earlier, 0, asBackup, done)
	})
}

func TestCutoverChecksEverythingFirst(t *testing.T) {
	answers := func(change func(*cutover.Answer)) func(*terminal) { return func(m *terminal) { m.answer = change } }
	hasFile := func(m *terminal, text string) {
		m.conf += text
		if err := os.WriteFile(m.path("keepalived.conf"), []byte(m.conf), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	dependent := func(property string) func(*terminal) {
		return func(m *terminal) {
			m.outputs = map[string]string{keepalivedUnit: property + "=multi-user.target haproxy.service\n"}
		}
	}
	for want, prepare := range map[string]func(*terminal){
		"cannot reach this host's peer port": answers(func(a *cutover.Answer) { a.CallBackFailure = "i/o timeout" }),
		"would become a second master":       answers(func(a *cutover.Answer) { a.Unfinished = true }),
		"is a witness":                       answers(func(a *cutover.Answer) { a.Witness = true }),
		"has this host's name":               answers(func(a *cutover.Answer) { a.Name = "vm1" }),
		"detect is 3s":                       answers(func(a *cutover.Answer) { a.Detect = 3 * time.Second }),
		"haproxy.service depends":            dependent("BoundBy"),
		"or start it again":                  dependent("RequiredBy"),
		"[10.11.12.5 10.11.12.6]": func(m *terminal) {
			hasFile(m, "unicast_peer {\n10.11.12.4\n10.11.12.5\n10.11.12.6\n}")
		},
		"no keepalived with a file": func(m *terminal) { m.keepalived = false },
		"delete vrrp_strict": func(m *terminal) {
			hasFile(m, "global_defs {\nvrrp_strict\n}")
			m.outputs = map[string]string{"iptables-save": "-A INPUT -d 10.11.12.20/32 -j DROP\n"}
		},
	} {
		inBubble(t, func(t *testing.T, dir string) {
			p := migration(t, dir, underKeepalived(), backupIsCutOver)
			m := newTerminal(t, dir, &p, 0)
			prepare(m)
			if err := m.enter(t.Context(), asMaster); !strings.Contains(hint.Text(err), want) || m.changes > 0 {
				t.Errorf("%q after %d changes, want %q after none", hint.Text(err), m.changes, want)
			}
		})
	}
}

func TestCutoverSparesKeepalivedIfSomethingChangesMeanwhile(t *testing.T) {
	for want, test := range map[string]struct {
		steps, host int
		command     string
		happen      func(*terminal)
	}{
		"has become the master": {0, 1, asBackup, func(m *terminal) { m.bound = m.bound || m.frozen }},
		"has lost the VIP":      {backupIsCutOver, 0, asMaster, func(m *terminal) { m.bound = m.bound && !m.frozen }},
		"does not answer":       {backupIsCutOver, 0, asMaster, func(m *terminal) { m.other.vipd = false }},
		"`nginx` (process 9)": {backupIsCutOver, 0, asMaster, func(m *terminal) {
			m.scripts = []cutover.Script{{PID: 9, Command: "nginx"}}
		}},
	} {
		inBubble(t, func(t *testing.T, dir string) {
			p := migration(t, dir, underKeepalived(), test.steps)
			m := newTerminal(t, dir, &p, test.host)
			m.before = func() error { test.happen(m); return nil }
			if err := m.enter(t.Context(), test.command); !strings.Contains(hint.Text(err), want) || m.killed > 0 || m.vipd {
				t.Errorf("%v, want %q: %+v", err, want, p)
			}
		})
	}
}

func TestCutoverOfABackupThatIsMasterOfAnotherInstanceIsRefused(t *testing.T) {
	inBubble(t, func(t *testing.T, dir string) {
		p := underKeepalived()
		p.hosts[1].conf += "vrrp_instance VI_2 {\n virtual_ipaddress {\n 10.11.12.5\n }\n}\n" // which the model's host has
		expect(t, dir, "as it is", p, 1, asBackup, "`systemctl reload keepalived`")
	})
}

func TestCutoverReturnsToKeepalivedIfAListenerEndsWithIt(t *testing.T) {
	for _, lost := range []string{"0.0.0.0:80", "0.0.0.0:761"} {
		inBubble(t, func(t *testing.T, dir string) {
			before := migration(t, dir, underKeepalived(), backupIsCutOver)
			p := before
			m := newTerminal(t, dir, &p, 0)
			m.listeners = func() []string {
				all := "0.0.0.0:22 0.0.0.0:80"
				if m.vipd { // this one came after the start, so it does not count
					all += " 0.0.0.0:761"
				}
				if m.killed > 0 {
					all = strings.Replace(all, lost, "", 1)
				}
				return strings.Fields(all)
			}
			err := m.enter(t.Context(), asMaster)
			isUndone := p == before && strings.Contains(hint.Text(err), "nothing listens on "+lost)
			if isUndone != (lost == "0.0.0.0:80") || isUndone == (err == nil) {
				t.Errorf("without %s: %v: %+v", lost, err, p)
			}
		})
	}
}

func TestRollbackOfTheHolderNeedsTheStandbyPaused(t *testing.T) {
	inBubble(t, func(t *testing.T, dir string) {
		before := migration(t, dir, underKeepalived(), backupHasJoined)
		before.stopVipd(1)
		p := before
		if err := newTerminal(t, dir, &p, 0).enter(t.Context(), asRollback); !errors.Is(err, errCannotPause) || p != before {
			t.Errorf("%v: %+v", err, p)
		}
	})
}

func TestRollbackWithoutAProbeNeedsAdvertsOrAKeepalivedStartedByHand(t *testing.T) {
	inBubble(t, func(t *testing.T, dir string) {
		p := migration(t, dir, underKeepalived(), masterIsCutOver)
		p.isBlind = true
		p.stopVipd(0)
		expect(t, dir, "as it is", p, 1, asRollback, "on the holder first")
		p.stopVipd(1)
		p.hosts[1].startKeepalived()
		p.settle()
		expect(t, dir, "with keepalived", p, 1, asRollback, done)
	})
}

func TestRollbackKeepsServingIfKeepalivedHasNoFile(t *testing.T) {
	inBubble(t, func(t *testing.T, dir string) {
		p := migration(t, dir, underKeepalived(), backupHasJoined)
		p.hosts[0].conf = ""
		expect(t, dir, "as it is", p, 0, asRollback, "put it there")
	})
}

func TestRollbackStartsKeepalivedOnlyAfterItsLastInstance(t *testing.T) {
	for vip, next := range map[string]string{
		"10.11.12.21": "vipd cutover --rollback --config db.yaml", "10.11.12.99": "",
	} {
		inBubble(t, func(t *testing.T, dir string) {
			p := migration(t, dir, underKeepalived(), backupHasJoined)
			p.hosts[0].conf += "vrrp_instance db {\n virtual_ipaddress {\n 10.11.12.21\n }\n}\n"
			m := newTerminal(t, dir, &p, 0)
			m.outputs = map[string]string{"vipd@db.service": "ActiveState=active\n"}
			m.plan.Instances = []Instance{{"vipd@db.service", " --config db.yaml", []netip.Addr{netip.MustParseAddr(vip)}}}
			result, err := m.plan.RollBack(t.Context())
			if err != nil || result.Next != next || m.keepalived != (next == "") || m.keepalivedEnabled != m.keepalived ||
				m.vipd {
				t.Errorf("beside %s: %+v, %v: %+v", vip, result, err, p)
			}
		})
	}
}

func TestRollbackSparesTheDataOfOtherInstances(t *testing.T) {
	p := underKeepalived()
	m := terminalOn(t, &p, 0)
	files := fstest.MapFS{"db.yaml": {}, "data/db/raft.db": {}, "data/raft.db": {}, "data/snapshots/1": {}}
	if err := os.CopyFS(m.dir, files); err != nil {
		t.Fatal(err)
	}
	_, err := m.plan.RollBack(t.Context())
	left, _ := os.ReadDir(m.path("data"))
	if err != nil || len(left) != 1 || left[0].Name() != "db" {
		t.Errorf("left: %v, %v", left, err)
	}
}
