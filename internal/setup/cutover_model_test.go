package setup

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/keepalived/cutover"
	"github.com/vipd/vipd/test/testkit"
)

// This file models two hosts with keepalived and vipd, for the real [Cutover].
// `make verify STAGES=acceptance STEPS=^cutover` has the real hosts.

const (
	keepalivedUnit = "keepalived.service"
	withVRRP       = "vrrp_instance VI_1 {\n virtual_ipaddress {\n  10.11.12.20/24\n }\n}\n"
	withoutVRRP    = "virtual_server 10.11.12.20 80 {\n}\n"
)

// hostModel is all that a command can change.
type hostModel struct {
	keepalived, frozen, keepalivedEnabled bool
	vrrp                                  bool // the running keepalived has read a file with VRRP
	bound                                 bool // by keepalived, which may have been killed since
	byCommand                             bool // rc.local starts keepalived

	vipd, vipdEnabled, holds, paused bool
	joined                           bool // the other host is a member of its cluster

	// The content of files; "" if one is missing.
	conf, savedConf, origin, trial, cluster, dropIn string
}

func (h hostModel) isMaster() bool { return h.bound || (h.holds && h.trial == "") }

func (h hostModel) advertises() bool { return h.vrrp && !h.frozen && h.bound }

// pairModel is comparable, so that a search can tell which ones it has seen.
type pairModel struct {
	hosts    [2]hostModel
	isBlind  bool // no probe can see who has the VIP, as behind a load balancer
	balances bool // the hosts have LVS
	// isWarned says that a rollback has told the operator to keep vipd from running on the other host.
	isWarned bool
	// hadKill says that a search has killed a command. It kills only one, to bound the number of states.
	hadKill bool
}

func underKeepalived() pairModel {
	h := hostModel{keepalived: true, vrrp: true, keepalivedEnabled: true, conf: withVRRP}
	p := pairModel{hosts: [2]hostModel{h, h}}
	p.hosts[0].bound = true
	return p
}

// settle lets time pass. keepalived defers only to adverts, and vipd to any host that it sees with the VIP.
func (p *pairModel) settle() {
	for i := range p.hosts {
		h, other := &p.hosts[i], &p.hosts[1-i]
		if h.vrrp && !h.frozen && !other.advertises() {
			h.bound = true
		}
		isTaken := other.holds || (other.isMaster() && !p.isBlind)
		if h.vipd && h.cluster != "" && !h.paused && !isTaken {
			h.holds = true
		}
	}
}

func (p *pairModel) stopVipd(i int) {
	p.hosts[i].vipd = false
	p.hosts[i].holds = false
}

func (h *hostModel) startKeepalived() {
	h.keepalived = h.conf != ""
	h.vrrp = strings.HasPrefix(h.conf, withVRRP)
	h.bound = false
	h.frozen = false
}

func (p *pairModel) reboot(i int) {
	h := &p.hosts[i]
	p.stopVipd(i)
	h.keepalived, h.vrrp, h.frozen, h.bound, h.trial, h.dropIn = false, false, false, false, "", ""
	p.settle()
	h.vipd = h.vipdEnabled
	if h.keepalivedEnabled || h.byCommand {
		h.startKeepalived()
	}
}

// join needs the command that a finished cutover has printed.
func (p *pairModel) join(i int) {
	h, other := &p.hosts[i], &p.hosts[1-i]
	if h.vipd && h.cluster == "" && h.trial == "" && other.holds && other.vipdEnabled {
		h.cluster = other.cluster
		h.joined, other.joined = true, true
	}
}

// terminal runs one command on a host of the model.
type terminal struct {
	Daemon // the methods that a cutover does not call
	*hostModel
	t     *testing.T
	pair  *pairModel
	self  int
	other *hostModel
	dir   string

	changes  int          // so far
	before   func() error // called before each change
	passed   []pairModel  // what a command that is killed before each change would leave
	killed   int          // how often keepalived was
	warnings []string

	// What tests may vary.
	plan      Cutover
	answer    func(*cutover.Answer)
	outputs   map[string]string // of commands
	scripts   []cutover.Script
	listeners func() []string
}

func newTerminal(t *testing.T, dir string, p *pairModel, self int) *terminal {
	m := &terminal{
		hostModel: &p.hosts[self], other: &p.hosts[1-self], t: t, pair: p, self: self, dir: dir,
		before: func() error { return nil }, answer: func(*cutover.Answer) {}, listeners: func() []string {
			return []string{"0.0.0.0:80"}
		},
	}
	m.plan = Cutover{
		Host: Host{
			File: m.path("vipd.yaml"), Unit: "vipd.service", DataDir: m.path("data"), Run: m.run, Daemon: m,
			Warn: m.warn,
		},
		Site: m, Keepalived: m, Trial: cutover.Trial(m.path("trial")), Origin: cutover.OriginFileOf(m.path("vipd.yaml")),
		DropIns: dir,
		Default: cutover.Origin{File: m.path("keepalived.conf"), Unit: keepalivedUnit},
		Name:    m.name(self), Detect: time.Second, VIPs: []netip.Addr{netip.MustParseAddr("10.11.12.20")},
	}
	if p.balances {
		m.plan.Balancer = withoutVRRP
	}
	for name, content := range m.files() {
		if m.read(name) == *content {
			continue
		}
		err := os.RemoveAll(m.path(name))
		if *content != "" {
			err = errors.Join(os.MkdirAll(filepath.Dir(m.path(name)), 0o700),
				os.WriteFile(m.path(name), []byte(*content), 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func terminalOn(t *testing.T, p *pairModel, self int) *terminal {
	return newTerminal(t, testkit.MemoryDir(t), p, self)
}

func (m *terminal) warn(d diag.Diagnostic) {
	m.warnings = append(m.warnings, d.Text)
	m.pair.isWarned = m.pair.isWarned || strings.Contains(d.Hint, "before vipd runs there again")
}

func (m *terminal) name(i int) string { return fmt.Sprint("vm", i+1) }

func (m *terminal) path(name string) string { return filepath.Join(m.dir, name) }

func (m *terminal) unitOfKeepalived() string {
	if m.byCommand {
		return "rc-local.service"
	}
	return keepalivedUnit
}

func (m *terminal) files() map[string]*string {
	return map[string]*string{
		"keepalived.conf": &m.conf, "keepalived.conf.vrrp": &m.savedConf, "vipd.cutover": &m.origin, "trial": &m.trial,
		"data/cluster": &m.cluster, m.unitOfKeepalived() + ".d/" + dropInName: &m.dropIn,
	}
}

func (m *terminal) read(name string) string {
	text, err := os.ReadFile(m.path(name))
	if err == nil && len(text) == 0 {
		return "empty"
	}
	return string(text)
}

// readFiles brings the model up to date.
func (m *terminal) readFiles() {
	for name, content := range m.files() {
		*content = m.read(name)
	}
	if m.cluster == "" {
		m.paused, m.joined = false, false
	}
}

func (m *terminal) change() error {
	m.changes++
	m.readFiles()
	m.passed = append(m.passed, *m.pair)
	return m.before()
}

func (m *terminal) run(_ context.Context, argv ...string) (string, error) {
	line := strings.Join(argv, " ")
	name := argv[len(argv)-1]
	isVipd := name == "vipd.service"
	switch {
	case m.outputs[line] != "", !strings.HasPrefix(line, "system"):
		return m.outputs[line], nil
	case argv[1] == "is-active":
		return "", errors.New("inactive")
	case argv[1] == "show":
		runs, enabled := m.keepalived && !m.byCommand, m.keepalivedEnabled
		if isVipd {
			runs, enabled = m.vipd, m.vipdEnabled
		}
		words := map[bool][]string{true: {"active", "enabled"}, false: {"inactive", "disabled"}}
		return fmt.Sprintf("Id=%s\nLoadState=loaded\nWants=vipd-scripts.socket\nActiveState=%s\nUnitFileState=%s\n%s", name, words[runs][0],
			words[enabled][1], m.outputs[name]), nil
	}
	if err := m.change(); err != nil {
		return "", err
	}
	switch verb := argv[1]; {
	case verb == "stop" && strings.Contains(line, "vipd-scripts"):
		if m.vipd {
			m.t.Error("the STOP hook runs in vipd's sandbox, since the script runner is stopped first")
		}
	case argv[0] == "systemd-run", verb == "restart" && !m.byCommand:
		m.startKeepalived()
	case verb == "start" && isVipd:
		m.vipd = true
	case verb == "stop" && isVipd:
		m.pair.stopVipd(m.self)
	case (verb == "enable" || verb == "disable") && isVipd:
		m.vipdEnabled = verb == "enable"
	case verb == "enable" || verb == "disable":
		m.keepalivedEnabled = verb == "enable"
	case verb != "daemon-reload" && verb != "reset-failed":
		m.t.Errorf("%s would harm more than keepalived, or start it in the wrong way", line)
	}
	return "", nil
}

func (m *terminal) Cluster(context.Context) (string, error) { return m.cluster, nil }
func (m *terminal) Settle(ctx context.Context) error        { return errors.Join(m.change(), ctx.Err()) }
func (m *terminal) Release() error                          { return nil }
func (m *terminal) CheckFile(context.Context) error         { return nil }
func (m *terminal) CleanUp(cutover.Conf) []string           { return nil }
func (m *terminal) SpeaksVRRP() bool                        { return m.vrrp }

func (m *terminal) Listeners(cutover.Keepalived) ([]string, error) { return m.listeners(), nil }

func (m *terminal) Enter(context.Context) error {
	if err := m.change(); err != nil {
		return err
	}
	m.holds = true
	return errors.Join(os.MkdirAll(m.path("data"), 0o700), os.WriteFile(m.path("data/cluster"), []byte("c1"), 0o600))
}

func (m *terminal) TakeOver(context.Context) error {
	m.bound = false
	return m.change()
}

func (m *terminal) Holder(context.Context) (h Holder) {
	h.Answers = m.vipd
	h.Self = m.holds
	if m.vipd && m.joined && m.other.holds {
		h.Other = m.name(1 - m.self)
	}
	return h
}

func (m *terminal) Bound() (bound, all int) {
	if m.bound {
		return 1, 1
	}
	return 0, 1
}

func (m *terminal) Addresses() ([]netip.Addr, error) {
	own := []netip.Addr{netip.AddrFrom4([4]byte{10, 11, 12, byte(4 + m.self)})}
	if m.isMaster() {
		own = append(own, m.plan.VIPs...)
	}
	return own, nil
}

func (m *terminal) Ask(context.Context, string) (cutover.Answer, error) {
	if !m.other.vipd {
		return cutover.Answer{}, errors.New("connection refused")
	}
	a := cutover.Answer{Name: m.name(1 - m.self), Detect: time.Second, Member: m.other.cluster != ""}
	a.Unfinished = m.other.trial != "" || m.other.vrrp
	m.answer(&a)
	return a, nil
}

func (m *terminal) Survey(ctx context.Context, _ cutover.Conf) (Survey, error) {
	if err := errors.Join(m.change(), ctx.Err()); err != nil {
		return Survey{}, err
	}
	switch {
	case m.other.advertises():
		return Survey{Sighting: Advertised}, nil
	case m.pair.isBlind:
		return Survey{Sighting: Unknown}, nil
	case m.other.isMaster():
		return Survey{Taken, "the other"}, nil
	}
	return Survey{Sighting: Vacant}, nil
}

var errCannotPause = errors.New("cannot pause")

func (m *terminal) PauseOthers(ctx context.Context) error {
	if err := errors.Join(m.change(), ctx.Err()); err != nil || !m.joined || m.other.paused {
		return err
	}
	if !m.other.vipd || !m.other.joined {
		return errCannotPause
	}
	m.other.paused = true
	return nil
}

func (m *terminal) Find(file string) (cutover.Keepalived, error) {
	if !m.keepalived {
		return cutover.Keepalived{}, nil
	}
	return cutover.Keepalived{
		PID: 7, VRRP: m.vrrp, File: file, Command: []string{"/usr/sbin/keepalived"}, Service: m.unitOfKeepalived(),
		Scripts: m.scripts,
	}, nil
}

func (m *terminal) Kill(_ cutover.Keepalived, confirm func() error) error {
	m.frozen = true
	err := errors.Join(m.change(), confirm())
	m.frozen = false
	if err != nil {
		return err
	}
	if !slices.Contains(strings.Fields(m.dropIn), "KillMode=process") {
		m.t.Error("systemd kills the rest of the unit")
	}
	m.keepalived, m.vrrp = false, false
	m.killed++
	return nil
}

func (m *terminal) Thaw(cutover.Keepalived) error {
	m.frozen = false
	return nil
}

// The commands.
const (
	asBackup   = "vipd cutover"
	asMaster   = "vipd cutover IP"
	asRollback = "vipd cutover --rollback"
)

var cutoverCommands = []string{asBackup, asMaster, asRollback}

// enter runs a command, and lets time pass.
func (m *terminal) enter(ctx context.Context, command string) (err error) {
	defer func() {
		m.readFiles()
		m.pair.settle()
	}()
	switch command {
	case asBackup:
		_, err = m.plan.Do(ctx, nil)
	case asMaster:
		_, err = m.plan.Do(ctx, []string{m.name(1 - m.self)})
	default:
		_, err = m.plan.RollBack(ctx)
	}
	return err
}
