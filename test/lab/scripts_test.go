//go:build integration

package lab

import (
	"fmt"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// scriptHost is a host with systemd that holds the VIP alone. Its notify script needs all of root's privileges.
type scriptHost struct{ *unitHost }

const privilegedNotify = `#!/bin/sh
su -s /bin/sh nobody -c 'id -un' >/out/$3
echo $3 >/etc/state
[ $3 != MASTER ] || [ -e /out/server ] || { (while sleep 0.1; do echo serving; done) & echo $! >/out/server; }
exit 0
`

func bootScriptHost(t *testing.T, more string, files map[string]string) scriptHost {
	t.Helper()
	l := newTestLab(t, Config{Hosts: 1})
	h := l.Hosts[0]
	files["etc/vipd/notify.sh"] = privilegedNotify
	files["etc/vipd/vipd.yaml"] = fmt.Sprintf("node: {name: %s, address: %s}\nvip: {interface: eth0, addresses: [%s]}\n"+
		"detect: %s\nhooks: {notify: /etc/vipd/notify.sh}\n%s",
		h.Name, h.Address, l.Floating, detect, more)
	s := scriptHost{&unitHost{t, nil, bootSystemd(t, h, vipdOf(t), files)}}
	s.token()
	return s
}

// must runs a shell line once.
func (s scriptHost) must(line string) {
	s.Helper()
	if r, err := s.system.Type(s.Context(), line); err != nil || r.Code != 0 {
		s.Fatalf("%s: %v %+v\n%s", line, err, r, s.wrote("log"))
	}
}

// until repeats a shell line until it succeeds.
func (s scriptHost) until(line string) {
	s.Helper()
	if err := WaitFor(long, func() (bool, error) {
		r, err := s.system.Type(s.Context(), line)
		return r.Code == 0, err
	}); err != nil {
		r, _ := s.system.Type(s.Context(), "vipd status; systemctl status 'vipd-scripts*'")
		s.Fatalf("%s: %v\n%s\n%s", line, err, r.Stdout, s.wrote("log"))
	}
}

// diagnoses is a shell line that succeeds if the status has a diagnostic with that code.
func diagnoses(code string) string { return `vipd status -o json | grep -q '"` + code + `"'` }

func TestScriptRunnerRunsScriptsOutsideTheSandbox(t *testing.T) {
	t.Parallel()
	s := bootScriptHost(t, "checks: [{name: db, user: nobody, script: /etc/vipd/db.sh, interval: 100ms, timeout: 20s}]\n", map[string]string{
		"etc/vipd/db.sh": "#!/bin/sh\n[ $(id -un) = nobody ] || exit 1\necho $$ >>/tmp/runs\n[ ! -e /tmp/slow ] || exec sleep 1000\n",
	})
	const (
		runs   = "n=$(wc -l </tmp/runs); while [ $(wc -l </tmp/runs) -lt $((n+3)) ]; do sleep 0.05; done"
		serves = "kill -0 $(cat /out/server)"
	)
	s.until("grep -qx nobody /out/MASTER && grep -qx MASTER /etc/state && " + serves)
	s.must("! nsenter -m -t $(systemctl show -P MainPID vipd) touch /run/vipd-scripts/vipd.json")

	// Neither a broken file nor the runner's end fails a check, even in the middle of a run.
	s.must("cp /etc/vipd/vipd.yaml /tmp/good; echo nonsense >>/etc/vipd/vipd.yaml; ! vipd reload")
	s.must("systemctl restart vipd-scripts; " + runs)
	s.must("touch /tmp/slow")
	s.until("grep -qx sleep /proc/$(tail -1 /tmp/runs)/comm")
	s.must("rm /tmp/slow; kill -9 $(systemctl show -P MainPID vipd-scripts); " + runs + "; " + serves)
	if log := s.wrote("log"); strings.Contains(log, `"healthy": false`) {
		t.Errorf("a check has failed:\n%s", log)
	}

	// A running script dies with the daemon, and a background service does not.
	s.must("cp /tmp/good /etc/vipd/vipd.yaml; touch /tmp/slow")
	s.until("tail -1 /tmp/runs >/tmp/hung; grep -qx sleep /proc/$(cat /tmp/hung)/comm")
	s.must("rm /tmp/slow /out/MASTER; kill -9 $(systemctl show -P MainPID vipd)")
	s.until("[ ! -e /proc/$(cat /tmp/hung) ] && grep -qx nobody /out/MASTER && " + serves)

	// A reload can change the user.
	s.must(`sed -i 's|^hooks.*|hooks: {notify: /etc/vipd/notify.sh, user: nobody}|' /etc/vipd/vipd.yaml; vipd reload; ` +
		`cp /tmp/good /etc/vipd/vipd.yaml; vipd reload`)

	s.must("echo nonsense >>/etc/vipd/vipd.yaml; rm -f /out/STOP; systemctl --no-block poweroff")
	if err := WaitFor(long, func() (bool, error) { return s.wrote("STOP") == "nobody\n", nil }); err != nil {
		t.Errorf("the STOP hook has not run outside the sandbox at shutdown: %v\n%s", err, s.wrote("log"))
	}
}

func TestScriptRunnerIsNotUsedAndTheSandboxIsNamed(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		more, dropIn string
		unavailable  bool
	}{
		"sandbox_scripts":                {more: "sandbox_scripts: true\n"},
		"without root":                   {dropIn: testkit.Read(t, examples+"unprivileged.conf")},
		"the daemon can change the file": {dropIn: "[Service]\nReadWritePaths=/etc/vipd\n", unavailable: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := bootScriptHost(t, test.more, map[string]string{dropIns + "b.conf": test.dropIn})
			s.until("vipd status -o json | grep -q '\"state\": *\"MASTER\"' && " + diagnoses("script_denied"))
			s.must("[ ! -e /etc/state ] && [ ! -s /out/MASTER ]")
			if test.unavailable {
				s.must(diagnoses("script_runner_unavailable"))
			} else {
				s.must("! " + diagnoses("script_runner_unavailable") + " && ! systemctl is-active vipd-scripts.service")
			}
		})
	}
}

func TestScriptsGetTheirUmaskFromTheRunnerAndInTheSandbox(t *testing.T) {
	t.Parallel()
	s := bootScriptHost(t, "script_umask: \"0177\"\nchecks: [{name: db, script: /etc/vipd/db.sh, interval: 100ms, timeout: 20s}]\n", map[string]string{
		"etc/vipd/db.sh": "#!/bin/sh\necho $(umask) $(grep -c vipd-scripts /proc/self/cgroup) >/run/vipd/umask\n",
	})
	s.until("grep -qx MASTER /etc/state && [ $(stat -c %a /etc/state) = 600 ] && grep -qx '0177 [1-9]' /run/vipd/umask")
	s.must("sed -i s/0177/027/ /etc/vipd/vipd.yaml; vipd reload")
	s.until("grep -qx '0027 [1-9]' /run/vipd/umask")
	s.must("echo 'sandbox_scripts: true' >>/etc/vipd/vipd.yaml; vipd reload")
	s.until("grep -qx '0027 0' /run/vipd/umask")
}
