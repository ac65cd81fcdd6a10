//go:build integration

package lab

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/test/testkit"
)

const (
	units    = "../../deploy/"
	examples = "../../deploy/examples/"
	dropIns  = "etc/systemd/system/vipd.service.d/"
)

// A host runs vipd in the shipped unit, under a real systemd. The host must work like any other
// member: vipd arms the gate, binds the address and hands the address over, and the notify script
// makes systemd start and stop the service. The test runs with the rights that the unit leaves to
// root, and without root in both documented ways.
func TestTheUnitDoesWithWhatItIsAllowed(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	// Capabilities in hexadecimal, as in linux/capability.h: NET_ADMIN, NET_RAW, BPF, NET_BIND_SERVICE, and for sudo KILL.
	tests := map[string]struct {
		more   map[string]string // files of the host
		status string            // of the daemon (proc_pid_status(5)), below who owns its memory: root, unless it is open to its user (proc(5))
	}{
		"as shipped": {nil, `(?s)Owner: 0\n.*Uid:\t0\t.*CapPrm:\t0000008000003400\n.*CapBnd:\t0000008000003400\n` +
			`.*NoNewPrivs:\t1\n.*Socket: vipd 660\nClosed at boot: active\nMounts:( /(run|etc|var/lib)/vipd){3}\n`},
		"as a user, with polkit": {
			map[string]string{
				dropIns + "b.conf":                   testkit.Read(t, examples+"unprivileged.conf"),
				"etc/polkit-1/rules.d/50-vipd.rules": testkit.Read(t, examples+"50-vipd.rules"),
			},
			`(?s)Owner: 0\n.*Uid:\t[1-9].*CapPrm:\t0000008000003400\n.*CapBnd:\t0000008000003400\n.*NoNewPrivs:\t1\n.*Closed at boot: active\n`,
		},
		"as a user, with sudo": {
			map[string]string{
				dropIns + "b.conf":   testkit.Read(t, examples+"unconfined.conf"),
				dropIns + "c.conf":   strings.ReplaceAll(testkit.Read(t, examples+"unprivileged.conf"), "\n#Amb", "\nAmb"),
				"etc/sudoers.d/vipd": regexp.MustCompile(`vipd ALL=.*\n`).FindString(testkit.Read(t, examples+"unprivileged.conf")),
				"etc/vipd/notify.sh": strings.ReplaceAll(testkit.Read(t, examples+"notify.sh"), "systemctl", "sudo -n systemctl"),
			},
			`(?s)Owner: 0\n.*Uid:\t[1-9].*CapPrm:\t0000008000003420\n.*NoNewPrivs:\t0\n`,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newTestLab(t, Config{Hosts: 2})
			u := &unitHost{t, startProber(t, l), bootSystemd(t, l.Hosts[0], binary, test.more)}
			u.holds(l.Hosts[0], "started\n")
			if got := u.wrote("status"); !regexp.MustCompile(test.status).MatchString(got) {
				t.Errorf("the daemon does not match %q:\n%s", test.status, got)
			}
			u.movesTheAddress(l, binary)
			if test.more == nil {
				u.keepsWitnesses(l.Hosts[0])
				u.shutsDown(l) // only root can ask systemd while the host shuts down
			}
		})
	}
}

// unitHost is vm1, which runs a separate systemd.
type unitHost struct {
	*testing.T
	prober *Prober
	system *System
}

// movesTheAddress lets vm2 join, and moves the address to vm2 and back.
func (u *unitHost) movesTheAddress(l *Lab, binary string) {
	u.Helper()
	vm1, vm2 := l.Hosts[0], l.Hosts[1]
	if _, err := vm2.StartVipd(VipdConfig{Binary: binary, Detect: detect, More: "allow_two_voters: true"}); err != nil {
		u.Fatal(err)
	}
	if _, err := vm2.Run(u.Context(), vm2.vipdArgs("join", vm1.Address.String(), "--token", u.token())...); err != nil {
		u.Fatal(err)
	}
	for _, to := range []*Host{vm2, vm1} {
		err := WaitFor(long, func() (bool, error) { // refused until vm2 has its vote
			r, err := vm2.Vipd(u.Context(), "transfer", "--no-drain", to.Name)
			return r.Code == 0, err
		})
		if err != nil {
			u.Fatalf("transfer to %s: %v; the log of vipd on vm1:\n%s", to, err, u.wrote("log"))
		}
		u.holds(to, map[*Host]string{vm1: "started\n", vm2: "stopped\n"}[to])
	}
}

// keepsWitnesses lets a cluster in at the server of witnesses, which runs in its own unit without root.
func (u *unitHost) keepsWitnesses(vm1 *Host) {
	u.Helper()
	var token store.Token
	if err := WaitFor(long, func() (_ bool, err error) {
		token, err = store.ParseToken(strings.TrimPrefix(strings.TrimSpace(u.wrote("witness")), "token = "))
		return err == nil, nil
	}); err != nil {
		u.Fatalf("no token for a witness: %v\n%s", err, u.wrote("log"))
	}
	answer, err := vm1.Run(u.Context(), "curl", "-sk", "-H", fmt.Sprintf("Authorization: Bearer %x", token.Secret),
		"https://127.0.0.1:"+store.Port+"/shop/witness")
	if err != nil || !strings.Contains(answer, "NoSuchKey") {
		u.Errorf("the server of witnesses answers %q (%v)", answer, err)
	}
}

// shutsDown shuts vm1 down. The address must move at once, since systemd stops the service at the
// same time: the drain time is longer than this test waits.
func (u *unitHost) shutsDown(l *Lab) {
	u.Helper()
	if _, err := u.system.Type(u.Context(), "systemctl --no-block poweroff"); err != nil {
		u.Fatal(err)
	}
	u.holds(l.Hosts[1], "stopped\n")
	if log := u.wrote("log"); strings.Contains(log, "another stop signal") {
		u.Errorf("a shutdown is one signal to stop, and the log says that there was another:\n%s", log)
	}
}

// holds waits until the wanted host alone answers, and the service on vm1 is in the matching state.
func (u *unitHost) holds(want *Host, service string) {
	u.Helper()
	ctx, cancel := context.WithTimeout(u.Context(), long)
	defer cancel()
	if _, err := u.prober.Settled(ctx, 50*time.Millisecond, func(h *Host) bool { return h == want }); err != nil {
		u.Fatalf("%s should hold the address: %v; the log of vipd on vm1:\n%s", want, err, u.wrote("log"))
	}
	if err := WaitFor(long, func() (bool, error) { return u.wrote("service") == service, nil }); err != nil {
		u.Fatalf("the service on vm1 is %q, want %q; the log of vipd there:\n%s", u.wrote("service"), service, u.wrote("log"))
	}
}

// token waits for the token that init prints.
func (u *unitHost) token() string {
	u.Helper()
	printed := regexp.MustCompile(`--token (\S+)\n`)
	if err := WaitFor(long, func() (bool, error) { return printed.MatchString(u.wrote("status")), nil }); err != nil {
		u.Fatalf("init on vm1 prints no token: %v\n%s", err, u.wrote("log"))
	}
	return printed.FindStringSubmatch(u.wrote("status"))[1]
}

// wrote returns the content of a file in /out on vm1.
func (u *unitHost) wrote(file string) string { return u.system.Read("out/" + file) }

// bootSystemd boots a systemd on the host, with vipd installed as by an administrator, and founds a
// cluster there. The output is in /out of the host.
func bootSystemd(t *testing.T, h *Host, binary string, more map[string]string) *System {
	t.Helper()
	files := map[string]string{
		"usr/bin/vipd":                            testkit.Read(t, binary),
		"etc/systemd/system/vipd.service":         testkit.Read(t, units+"vipd.service"),
		"usr/lib/sysusers.d/vipd.conf":            testkit.Read(t, units+"sysusers.conf"),
		"etc/systemd/system/vipd-close.service":   testkit.Read(t, units+"vipd-close.service"),
		"etc/systemd/system/vipd-witness.service": testkit.Read(t, units+"vipd-witness.service"),
		"etc/systemd/system/vipd-scripts.socket":  testkit.Read(t, units+"vipd-scripts.socket"),
		"etc/systemd/system/vipd-scripts.service": testkit.Read(t, units+"vipd-scripts.service"),
		"etc/vipd/notify.sh":                      testkit.Read(t, examples+"notify.sh"),
		"etc/vipd/check.sh":                       testkit.Read(t, examples+"check.sh"),
		"etc/vipd/vipd.yaml": fmt.Sprintf("node: {name: %s, address: %s}\nvip: {interface: eth0, addresses: [%s]}\ndetect: %v\n"+
			"allow_two_voters: true\nprobe: {listen: 127.0.0.1:761}\ndrain_time: 10m\nhooks: {notify: /etc/vipd/notify.sh}\n"+
			"checks: [{name: web, script: /etc/vipd/check.sh, interval: 200ms, timeout: 30s}]\n",
			h.Name, h.Address, h.lab.Floating, detect),
		dropIns + "a.conf":              "[Service]\nStandardError=append:/out/log\n",
		"etc/systemd/system/lab.target": "[Unit]\nWants=dbus.socket vipd.service init.service vipd-witness.service witness.service\n",
		"out/log":                       "",
		"root/.bash_profile":            "", // that of this machine would run for each typed line
		"etc/systemd/system/witness.service": "[Unit]\nAfter=vipd-witness.service\n[Service]\nStandardOutput=append:/out/witness\nStandardError=append:/out/log\n" +
			"ExecStart=vipd witness token create shop\nRestart=on-failure\nRestartSec=100ms\n",
		"etc/systemd/system/apache2.service": "[Service]\nExecStart=sleep infinity\n" +
			"ExecStartPost=sh -c 'echo started >/out/service'\nExecStopPost=sh -c 'echo stopped >/out/service'\n",
		"etc/systemd/system/init.service": "[Unit]\nAfter=vipd.service\n[Service]\nStandardOutput=append:/out/status\nStandardError=append:/out/log\n" +
			"ExecStart=sh -c 'cd /proc/$$(systemctl show -P MainPID vipd); stat -c \"Owner: %%u\" environ; cat status; " +
			"stat -c \"Socket: %%G %%a\" /run/vipd/vipd.sock; echo Closed at boot: $$(systemctl is-active vipd-close); " +
			"echo Mounts: $$(systemctl show -P RequiresMountsFor vipd); vipd init'\n",
	}
	maps.Copy(files, more)
	system, err := h.Boot(SystemConfig{Root: "/", Unit: "lab.target", Files: files})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of the boot:\n%s", system.Log())
		}
	})
	return system
}

// The checks in check.sh run on a host that has just booted, as root and confined as a user. They
// must work although their server was never started, and the user may not open the log that
// "nginx -t" opens.
func TestTheShippedChecksDoWithWhatTheyAreAllowed(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	shown := regexp.MustCompile(`(?m)^#   (.*)$`).FindAllStringSubmatch(testkit.Read(t, examples+"check.sh"), -1)
	var lines []string
	for _, line := range shown {
		lines = append(lines, line[1])
	}
	unit, script, found := strings.Cut(strings.Join(lines[1:], "\n"), "exec ") // the first check asks a running service
	if !found {
		t.Fatalf("check.sh shows %q", lines)
	}
	rules := strings.ReplaceAll(testkit.Read(t, examples+"50-vipd.rules"), `["apache2.service"]`, `["apache2.service", "web-check.service"]`)
	for name, more := range map[string]map[string]string{
		"as shipped":             {},
		"as a user, with polkit": {dropIns + "b.conf": testkit.Read(t, examples+"unprivileged.conf"), "etc/polkit-1/rules.d/50-vipd.rules": rules},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newTestLab(t, Config{Hosts: 1})
			h := l.Hosts[0]
			maps.Copy(more, map[string]string{
				"usr/sbin/nginx":                       "#!/bin/sh\nexec >>/var/log/nginx/error.log\n",
				"var/log/nginx/error.log":              "",
				"etc/systemd/system/web-check.service": unit,
				"etc/vipd/nginx.sh":                    "#!/bin/sh\nexec " + script + "\n",
				"etc/systemd/system/log.service": "[Service]\nType=oneshot\n" +
					"ExecStart=sh -c 'chown www-data:adm /var/log/nginx/error.log; chmod 640 /var/log/nginx/error.log'\n",
				dropIns + "log.conf": "[Unit]\nWants=log.service\nAfter=log.service\n",
				"etc/vipd/vipd.yaml": fmt.Sprintf("node: {name: %s, address: %s}\nvip: {interface: eth0, addresses: [%s]}\nchecks:\n", h.Name, h.Address, l.Floating) +
					"- {name: apache, script: /etc/vipd/check.sh, interval: 1m, timeout: 30s}\n" +
					"- {name: nginx, script: /etc/vipd/nginx.sh, interval: 1m, timeout: 30s}\n" +
					"- {name: bare, script: [/usr/sbin/nginx, -t, -q], interval: 1m, timeout: 30s, fall: 1}\n",
			})
			u := &unitHost{t, nil, bootSystemd(t, h, binary, more)}
			for check, healthy := range map[string]bool{"apache": true, "nginx": true, "bare": name == "as shipped"} {
				judged := fmt.Sprintf(`"check": %q, "healthy": %t`, check, healthy)
				if err := WaitFor(long, func() (bool, error) { return strings.Contains(u.wrote("log"), judged), nil }); err != nil {
					t.Errorf("no judgement %s: %v; the log of vipd:\n%s", judged, err, u.wrote("log"))
				}
			}
		})
	}
}
