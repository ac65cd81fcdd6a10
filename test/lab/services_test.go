//go:build integration

package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/testkit"
)

// tracedUnit returns a unit that notes its start and stop in /out/trace.
func tracedUnit(more string) string {
	return "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=sleep infinity\n" +
		"ExecStartPost=sh -c 'echo start %N >>/out/trace'\nExecStopPost=sh -c 'echo stop %N >>/out/trace'\n" + more
}

// unitSite is a cluster of two booted hosts, which run vipd in the shipped unit, and a witness host.
type unitSite struct {
	*testing.T
	*Lab
	prober   *Prober
	vm1, vm2 *System
}

// serviceConfig has a check that fails while app does not run, and hooks that note their calls.
const serviceConfig = `services: [data, {unit: app, restart_timeout: 5s}]
checks: [{name: up, file: /run/app, when: holder, interval: 50ms, timeout: 10s}]
hooks:
  notify: [/bin/sh, -c, 'echo hook $2 >>/out/trace']
  fence: [/bin/sh, -c, 'echo fence $VIPD_OLD_HOLDER >>/out/trace']
`

// newUnitSite returns a site in which vm1 holds. more are further files of the hosts.
func newUnitSite(t *testing.T, more map[string]string) *unitSite {
	t.Helper()
	return newSiteWith(t, serviceConfig, more)
}

// newSiteWith is newUnitSite with other keys for the service.
func newSiteWith(t *testing.T, keys string, more map[string]string) *unitSite {
	t.Helper()
	return newSiteOf(t, vipdOf(t), detect, keys, more)
}

// newSiteOf is newSiteWith with another binary and detect. The witness runs the binary from that path.
func newSiteOf(t *testing.T, binary string, detect time.Duration, keys string, more map[string]string) *unitSite {
	t.Helper()
	l := newTestLab(t, Config{})
	s := &unitSite{T: t, Lab: l, prober: startProber(t, l)}
	boot := func(h *Host) *System {
		files := map[string]string{
			"etc/vipd/vipd.yaml": fmt.Sprintf("node: {name: %s, address: %s}\nvip: {interface: eth0, addresses: [%s]}\ndetect: %s\n",
				h.Name, h.Address, l.Floating, detect) + keys,
			"etc/systemd/system/lab.target":   "[Unit]\nWants=dbus.socket vipd.service\n",
			"etc/systemd/system/data.service": tracedUnit(""),
			"etc/systemd/system/app.service":  tracedUnit("RuntimeDirectory=app\nExecReload=true\nExecStartPre=sleep 0.3\nRestart=on-failure\nRestartSec=300ms\n"),
			dropIns + "trace.conf":            "[Service]\nExecStartPre=+chmod 666 /out/trace\n",
			"out/trace":                       "",
		}
		maps.Copy(files, more)
		return bootSystemd(t, h, binary, files)
	}
	s.vm1, s.vm2 = boot(l.Hosts[0]), boot(l.Hosts[1])
	witness := l.Hosts[2]
	if _, err := witness.StartWitness(VipdConfig{Binary: binary, Detect: detect}); err != nil {
		t.Fatal(err)
	}
	s.eventually(s.vm1, "systemctl is-active vipd")
	s.eventually(s.vm2, "systemctl is-active vipd")
	token := regexp.MustCompile(`--token (\S+)`).FindStringSubmatch(s.run(s.vm1, "vipd init"))[1]
	s.run(s.vm2, "vipd join "+l.Hosts[0].Address.String()+" --token "+token)
	if _, err := witness.Run(t.Context(), witness.vipdArgs("join", l.Hosts[0].Address.String(), "--token", token)...); err != nil {
		t.Fatal(err)
	}
	s.eventually(s.vm1, "vipd status --check")
	return s
}

func (s *unitSite) run(on *System, line string) string {
	s.Helper()
	r, err := on.Type(s.Context(), line)
	if err != nil || r.Code != 0 {
		s.fatal("%s# %s: %v, exit code %d\n%s%s", on.Host, line, err, r.Code, r.Stdout, r.Stderr)
	}
	return r.Stdout + r.Stderr
}

func (s *unitSite) eventually(on *System, line string) {
	s.Helper()
	var r Result
	if WaitFor(long, func() (ok bool, err error) {
		r, err = on.Type(s.Context(), line)
		return err == nil && r.Code == 0, nil
	}) != nil {
		s.fatal("%s# %s keeps failing:\n%s%s", on.Host, line, r.Stdout, r.Stderr)
	}
}

func (s *unitSite) fatal(format string, args ...any) {
	s.Helper()
	s.Fatalf("%s\nvm1:\n%s\nvm2:\n%s", fmt.Sprintf(format, args...), s.vm1.Read("out/log"), s.vm2.Read("out/log"))
}

func (s *unitSite) status(on *System) (status control.Status) {
	s.Helper()
	r, err := on.Type(s.Context(), "vipd status -o json")
	if err != nil || json.Unmarshal([]byte(r.Stdout), &status) != nil {
		s.fatal("no status on %s: %v\n%s", on.Host, err, r.Stderr)
	}
	return status
}

// traces waits until the trace of a host ends with want, and then empties it.
func (s *unitSite) traces(on *System, want ...string) {
	s.Helper()
	text := strings.Join(want, "\n") + "\n"
	if WaitFor(long, func() (bool, error) { return strings.HasSuffix(on.Read("out/trace"), text), nil }) != nil {
		s.fatal("the trace of %s is\n%swant\n%s", on.Host, on.Read("out/trace"), text)
	}
	if strings.Contains(on.Read("out/trace"), "fence") {
		s.fatal("%s has fenced a host", on.Host)
	}
	if on.Running() {
		_, _ = on.Type(s.Context(), ": >/out/trace") // the host may be shutting down
	}
}

func (s *unitSite) holds(want *System) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), long)
	defer cancel()
	if _, err := s.prober.Settled(ctx, 50*time.Millisecond, func(h *Host) bool { return h == want.Host }); err != nil {
		s.fatal("%s should hold: %v", want.Host, err)
	}
}

func TestServicesStayThroughAdministration(t *testing.T) {
	t.Parallel()
	s := newUnitSite(t, map[string]string{"etc/systemd/system/extra.service": tracedUnit("")})
	s.traces(s.vm1, "start data", "start app", "hook MASTER")
	term := s.status(s.vm1).Lease.Term
	const lock = `python3 -c 'import fcntl,os; f=open("/var/lib/dpkg/lock-frontend","w"); fcntl.lockf(f,fcntl.LOCK_EX); os.system("systemctl stop app; sleep 1")'`
	for _, line := range []string{
		"systemctl restart app", "systemctl reload app", "systemctl daemon-reload", "systemctl daemon-reexec", "systemctl restart app",
		"systemctl kill --signal KILL app", lock,
	} {
		s.run(s.vm1, line)
		if line != "systemctl reload app" && !strings.Contains(line, "daemon") {
			s.traces(s.vm1, "stop app", "start app")
		}
		s.eventually(s.vm1, "vipd status --check && vipd status | grep 'service  app.service: running'")
		if now := s.status(s.vm1); now.Lease.Term != term || !now.Lease.Held || now.Node.Backoff != nil {
			s.fatal("%s has moved the VIP", line)
		}
	}

	s.run(s.vm2, "systemctl --no-block start app")
	s.eventually(s.vm2, "vipd status -o json | grep "+string(diag.UnitOnStandby)+" && systemctl show -P ActiveState app | grep -E 'inactive|failed'")

	s.run(s.vm1, "systemctl start extra && sed -i 's/^services: .data,/& extra,/' /etc/vipd/vipd.yaml && vipd reload")
	s.eventually(s.vm1, "grep 'unit adopted.*extra' /out/log")
	s.traces(s.vm1, "start extra", "stop app", "start app") // app now depends on it
	s.run(s.vm1, "sed -i 's/ extra,//' /etc/vipd/vipd.yaml && vipd reload")
	s.traces(s.vm1, "stop app", "stop extra", "start app")
	s.eventually(s.vm1, "vipd status --check") // the service is up only once its checks have passed again

	if drill := s.run(s.vm1, "vipd drill transfer --yes"); !strings.Contains(drill, "stop data.service") || !strings.Contains(drill, "start app.service") {
		s.fatal("the drill does not show the units:\n%s", drill)
	}
}

func TestServiceThatDiesMovesTheVIP(t *testing.T) {
	t.Parallel()
	s := newUnitSite(t, nil)
	s.run(s.vm1, "systemctl kill --signal KILL data")
	s.holds(s.vm2)
	s.traces(s.vm1, "stop data", "hook FAULT", "stop app")
	s.traces(s.vm2, "start data", "start app", "hook MASTER")
	if b := s.status(s.vm1).Node.Backoff; b == nil || !strings.Contains(b.Reason, "data.service") {
		s.fatal("the back-off of vm1 is %+v", b)
	}
	if story := s.run(s.vm2, "vipd explain"); !strings.Contains(story, "data.service") || !strings.Contains(story, "has started app.service") {
		s.fatal("explain does not show the units:\n%s", story)
	}

	s.run(s.vm1, "printf '[Service]\nExecStartPre=false\n' >>/etc/systemd/system/app.service && systemctl daemon-reload && vipd resume")
	s.eventually(s.vm1, "vipd status --check")
	s.run(s.vm1, "vipd transfer vm1 2>&1 | grep 'app.service did not start'")
	s.holds(s.vm2)
	s.traces(s.vm1, "stop data")
	if strings.Contains(s.vm1.Read("out/trace"), "MASTER") {
		s.fatal("the MASTER hook has run without its units")
	}
}

func TestServicesHandOverCleanlyAtShutdown(t *testing.T) {
	t.Parallel()
	rules := strings.Replace(testkit.Read(t, examples+"50-vipd.rules"), `"apache2.service"`, `"app.service", "data.service"`, 1)
	for name, more := range map[string]map[string]string{
		"without root":            {dropIns + "b.conf": testkit.Read(t, examples+"unprivileged.conf"), "etc/polkit-1/rules.d/50-vipd.rules": rules},
		"vipd is after the units": {dropIns + "b.conf": "[Unit]\nAfter=app.service data.service\n"},
		"vipd is stopped late": {
			dropIns + "b.conf":                "[Unit]\nWants=slow.service\nBefore=slow.service\n",
			"etc/systemd/system/slow.service": "[Service]\nExecStart=sleep infinity\nExecStop=sleep infinity\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newUnitSite(t, more)
			s.run(s.vm1, "systemctl --no-block poweroff")
			s.holds(s.vm2)
			s.traces(s.vm2, "start data", "start app", "hook MASTER")
			trace := s.vm1.Read("out/trace")
			if !strings.Contains(trace, "hook STOP") || !strings.Contains(trace, "stop data") ||
				strings.Contains(s.vm1.Read("out/log"), "backoff") {
				s.fatal("vm1 has not stopped cleanly:\n%s", trace)
			}
		})
	}
}

func TestServicesAreExaminedByCheck(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 1})
	h, system := l.Hosts[0], "etc/systemd/system/"
	s := &unitSite{T: t, Lab: l}
	s.vm1 = bootSystemd(t, h, vipdOf(t), map[string]string{
		system + "lab.target":       "[Unit]\nWants=dbus.socket\n",
		system + "web.service":      tracedUnit("[Install]\nWantedBy=multi-user.target\nAlias=www.service\n"),
		system + "shop.target":      "[Unit]\nWants=db.service\n",
		system + "stubborn.service": tracedUnit("[Unit]\nRefuseManualStop=yes\n"),
		system + "hooked.service":   tracedUnit("[Install]\nWantedBy=multi-user.target\n"),
		system + "once.service":     "[Service]\nType=oneshot\nExecStart=true\n",
		system + "db.service":       "[Unit]\nWants=db@main.service\n[Service]\nType=oneshot\nExecStart=true\nRemainAfterExit=yes\n",
		system + "db@.service":      tracedUnit("[Unit]\nPartOf=db.service\nBefore=db.service\n"),
		system + "masked.service":   "",
		dropIns + "ordering.conf":   "[Unit]\nAfter=hooked.service\n",
	})
	s.vm2 = s.vm1
	s.eventually(s.vm1, "systemctl enable web")
	for services, want := range map[string][]string{
		"[db@main]":                             nil,
		"[db@main, db]":                         nil,
		"[missing]":                             {"vipd.yaml:3:12: services[0]: missing.service is not installed"},
		"[masked]":                              {"masked.service is masked"},
		"[once]":                                {"RemainAfterExit=yes"},
		"[web]":                                 {"web.service is enabled at boot", "systemctl disable web.service"},
		"[db]":                                  nil,
		"[shop.target]":                         {"shop.target starts db.service and does not stop it"},
		"[www]":                                 {"write web.service in services"},
		"[www, web]":                            {"which is listed too"},
		"[stubborn]":                            {"RefuseManualStop=no"},
		"[db@main]\nhooks: {notify: /bin/true}": {"vipd.service is ordered after hooked.service"},
	} {
		file := fmt.Sprintf("node: {address: %s}\nvip: {interface: eth0, addresses: [%s]}\nservices: %s\n", h.Address, l.Floating, services)
		got := s.run(s.vm1, "echo '"+file+"' >/etc/vipd/vipd.yaml; vipd check 2>&1 >/dev/null | grep -v -i 'machine'; true")
		if want == nil && strings.Contains(got, ".service") || slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(got, w) }) {
			t.Errorf("services: %s: vipd check prints\n%s\nwant %q", services, got, want)
		}
	}
}
