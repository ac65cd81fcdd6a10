//go:build integration && stores

package lab

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// vm1 runs in the shipped unit, and fences vm2 with fence_ipmilan. A wrong password shows before, on all hosts.
func TestFencingOverIPMI(t *testing.T) {
	const password = "it's-m4rker"
	for name, test := range map[string]struct{ dropIn, user string }{
		"as shipped":   {"", "root"},
		"without root": {testkit.Read(t, examples+"unprivileged.conf"), "vipd"},
	} {
		t.Run(name, func(t *testing.T) {
			binary := vipdOf(t)
			l := newTestLab(t, Config{})
			vm1, vm2, vm3 := l.Hosts[0], l.Hosts[1], l.Hosts[2]
			fencing := "fencing:\n  agent: fence_ipmilan\n  params: {lanplus: 1, username: vipd, cipher: 3}\n  params_file: FILE\n  targets:\n"
			var bmcs []*BMC
			for i, h := range l.Hosts {
				b, err := h.StartBMC(netip.AddrFrom4([4]byte{10, 11, 12, byte(101 + i)}), password, h.Crash)
				if err != nil {
					t.Fatal(err)
				}
				bmcs, fencing = append(bmcs, b), fencing+fmt.Sprintf("    %s: {ip: %s}\n", h.Name, b.Address)
			}
			s := scriptHost{&unitHost{t, startProber(t, l), bootSystemd(t, vm1, binary, map[string]string{
				"etc/vipd/fence.key": "password=wrong-m4rker\n",
				dropIns + "b.conf":   test.dropIn,
				dropIns + "c.conf":   "[Service]\nExecStartPre=+/bin/sh -c 'chmod 600 /etc/vipd/fence.key; chown " + test.user + " /etc/vipd/fence.key'\n",
				"etc/vipd/vipd.yaml": fmt.Sprintf("node: {name: vm1, address: %s, priority: 200}\n"+
					"vip: {interface: eth0, addresses: [%s]}\ndetect: %v\n",
					vm1.Address, l.Floating, detect) +
					strings.Replace(fencing, "FILE", "/etc/vipd/fence.key", 1),
			})}}
			s.token()
			for _, h := range []*Host{vm2, vm3} {
				file, err := h.WriteFile("fence.key", "# for all BMCs\npassword="+password+"\n", 0o600)
				if err == nil {
					_, err = h.StartVipd(VipdConfig{Binary: binary, Detect: detect, More: strings.Replace(fencing, "FILE", file, 1)})
				}
				if err == nil {
					_, err = h.Run(t.Context(), h.vipdArgs("join", vm1.Address.String(), "--token", s.token())...)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			s.until("vipd transfer vm2")
			for _, h := range []*Host{vm2, vm3} {
				awaitStatus(t, h, `"failover":{"state":"not_ready"`, "vm1 cannot fence vm2: exit status 1", "vm1 cannot fence vm3")
			}
			if test.user == "root" {
				s.must("systemctl is-active vipd-scripts.service && ! " + diagnoses("script_runner_unavailable"))
				s.must(`vipd doctor -o json | grep -q '"check": *"fencing"'`)
			}
			s.must(`echo "password=` + password + `" >/etc/vipd/fence.key && vipd reload`)
			awaitStatus(t, vm3, failoverReady)

			if err := vm2.CutPeers(Both); err != nil {
				t.Fatal(err)
			}
			if err := WaitFor(2*long, func() (bool, error) { return s.prober.Answering() == vm1, nil }); err != nil {
				t.Fatalf("vm1 does not take over: %v\n%s", err, s.wrote("log"))
			}
			for i, want := range []int{0, 1, 0} {
				if got, err := bmcs[i].Cuts(); got != want || err != nil {
					t.Errorf("%s was switched off %d times, want %d: %v", l.Hosts[i], got, want, err)
				}
			}
			if log := s.wrote("log"); strings.Contains(log, "m4rker") {
				t.Errorf("the log has a password:\n%s", log)
			}
		})
	}
}
