//go:build integration

package lab

import (
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/doctor"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// This file provokes what `vipd doctor` finds, and reads the status of real daemons. The table of the checks in
// docs/troubleshooting.md names the codes, and says why the other findings are doctor's own.

// symptom is a problem that one of doctor's checks and the status both know.
type symptom struct {
	check string
	code  diag.Code // in the status: a warning, or the reason for the state of the next failover
}

// ailment provokes a finding on the last host of a cluster.
type ailment struct {
	symptom
	hosts int // 0 means three
	// keys prepares each host, and returns more lines for its file; it may be nil.
	keys func(t *testing.T, h *Host) string
	// provoke changes the running cluster; it may be nil.
	provoke func(t *testing.T, ill *Host, d *Daemon)
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func execute(t *testing.T, h *Host, argv ...string) {
	t.Helper()
	_, err := h.Run(t.Context(), argv...)
	succeeds(t, err)
}

func shellScript(t *testing.T, h *Host, text string) string {
	t.Helper()
	path, err := h.WriteFile("script.sh", "#!/bin/sh\n"+text+"\n", 0o755)
	succeeds(t, err)
	return path
}

func rejects(match string) func(*testing.T, *Host, *Daemon) {
	return func(t *testing.T, ill *Host, _ *Daemon) {
		execute(t, ill, "nft", "table ip fault { chain out { type filter hook output priority 0; "+match+" reject; }; }")
	}
}

// secondNetwork gives a host a group whose VIP is on eth1.
func secondNetwork(t *testing.T, h *Host) string {
	succeeds(t, h.IP("link add eth1 type veth peer name cable", "link set eth1 up", "link set cable up"))
	return "groups: {back: {vip: {interface: eth1, addresses: [192.0.2.10], announce: false}}}"
}

func ailments() map[string]ailment {
	return map[string]ailment{
		"vipd is stopped": {
			symptom: symptom{"daemon", diag.CodeMemberStopped},
			provoke: func(t *testing.T, _ *Host, d *Daemon) { succeeds(t, d.Stop()) },
		},
		"a script cannot be started": {
			symptom: symptom{"configuration", diag.CodeHostFault},
			keys: func(t *testing.T, h *Host) string {
				return "checks: [{name: web, script: " + shellScript(t, h, "") + "}]"
			},
			provoke: func(t *testing.T, ill *Host, _ *Daemon) { execute(t, ill, "chmod", "-x", ill.Dir+"/script.sh") },
		},
		"a prefix covers a routed member": {
			symptom: symptom{"configuration", diag.CodeFailoverUnverified},
			keys: func(t *testing.T, h *Host) string {
				own := h.Address.String()
				succeeds(t, h.IP("addr add "+own+"/31 dev eth0", "addr del "+own+"/24 dev eth0", "route replace 10.11.12.0/24 dev eth0"))
				return "groups: {wide: {vip: {interface: eth0, addresses: [10.11.0.1/16], announce: false}}}"
			},
		},
		"an interface is down": {
			symptom: symptom{"kernel", diag.CodeHostFault},
			keys:    secondNetwork,
			provoke: func(t *testing.T, ill *Host, _ *Daemon) { succeeds(t, ill.IP("link set eth1 down")) },
		},
		"a standby cannot reach the other": {
			symptom: symptom{"ports", diag.CodePeerLinkBlocked},
			provoke: rejects("ip daddr 10.11.12.5 tcp dport 7600"),
		},
		"a switch drops large packets": {
			symptom: symptom{"large packets", diag.CodeLargePacketsLost},
			provoke: func(t *testing.T, ill *Host, _ *Daemon) { succeeds(t, ill.IP("link set eth0 mtu 9000")) },
		},
		"a standby blocks the service": {
			symptom: symptom{"firewall", diag.CodeServicePortBlocked},
			keys: func(t *testing.T, h *Host) string {
				sayName(t, h)
				if h.Name == "vm3" {
					execute(t, h, "nft", "table ip fault { chain in { type filter hook input priority 0; tcp dport 80 drop; }; }")
				}
				return "drill: {probe: 80}"
			},
		},
		"keepalived runs": {
			symptom: symptom{"other programs", diag.CodeKeepalivedRuns},
			provoke: func(t *testing.T, ill *Host, _ *Daemon) {
				_, err := ill.StartKeepalived(KeepalivedConfig{Priority: 100})
				succeeds(t, err)
			},
		},
		"a check stops keepalived": {
			symptom: symptom{"other programs", diag.CodeFailoverUnverified},
			keys: func(t *testing.T, h *Host) string {
				return "checks: [{name: web, script: " + shellScript(t, h, "true || systemctl stop keepalived") + "}]"
			},
		},
		"the clients' network is on lo": {
			symptom: symptom{"networks on lo", diag.CodeClientsOnLoopback},
			keys: func(t *testing.T, h *Host) string {
				if h.Name == "vm3" {
					succeeds(t, h.IP("addr add 10.11.12.129/26 dev lo"))
				}
				return ""
			},
		},
		"only the standbys check the source": {
			symptom: symptom{"source check", diag.CodeFailoverUnverified},
			keys: func(t *testing.T, h *Host) string {
				if h.Name == "vm1" {
					return ""
				}
				secondNetwork(t, h)
				succeeds(t, h.IP("route add default dev eth1"))
				return ""
			},
			provoke: func(t *testing.T, ill *Host, _ *Daemon) {
				client := ill.lab.Client
				succeeds(t, client.IP("addr add 198.51.100.1/32 dev eth0", ill.neighbour()))
				_, err := client.Exec(t.Context(), "ping", "-c1", "-W1", "-I", "198.51.100.1", ill.Address.String()) // gets no answer
				succeeds(t, err)
			},
		},
		"another program has the admin port": {
			symptom: symptom{"monitoring", diag.CodeAdminUnusable},
			keys: func(t *testing.T, h *Host) string {
				succeeds(t, h.Within(func() error {
					l, err := net.Listen("tcp", "127.0.0.1:7610")
					if err == nil {
						t.Cleanup(func() { _ = l.Close() })
					}
					return err
				}))
				return "admin: {listen: 127.0.0.1:7610}"
			},
		},
		"the host has lost the address in admin.listen": {
			symptom: symptom{"monitoring", diag.CodeAdminUnusable},
			keys: func(t *testing.T, h *Host) string {
				execute(t, h, "sysctl", "net.ipv4.ip_nonlocal_bind=1")
				execute(t, h, "ip", "address", "add", "192.0.2.1/32", "dev", "lo")
				return "admin: {listen: 192.0.2.1:7610}"
			},
			provoke: func(t *testing.T, ill *Host, _ *Daemon) {
				execute(t, ill, "ip", "address", "delete", "192.0.2.1/32", "dev", "lo")
			},
		},
		"a disk is read-only": {
			symptom: symptom{"disk", diag.CodeDataDirUnwritable},
			provoke: func(t *testing.T, ill *Host, _ *Daemon) { execute(t, ill, "chmod", "-w", ill.Dir+"/vipd") },
		},
		"the store is out of reach": {
			symptom: symptom{"witness", diag.CodeWitnessUnusable},
			hosts:   2,
			keys: func(t *testing.T, h *Host) string {
				lines, err := h.UseStore()
				succeeds(t, err)
				return lines
			},
			provoke: func(t *testing.T, ill *Host, d *Daemon) {
				store, err := ill.lab.StartStore(0)
				succeeds(t, err)
				succeeds(t, ill.lab.AddWitness(t.Context(), store))
				rejects("tcp dport != 7600 tcp sport != 7600")(t, ill, d)
			},
		},
		"a fence device refuses the password": {
			symptom: symptom{"fencing", diag.CodeFenceUnavailable},
			keys: func(t *testing.T, h *Host) string {
				agent := shellScript(t, h, `case $(cat)$* in
*metadata*) echo '<resource-agent name="fence_lab"><parameters><parameter name="plug"/></parameters>
<actions><action name="off"/><action name="status"/></actions></resource-agent>' ;;
*plug=2*) echo 'Unable to log in'; exit 1 ;;
esac`)
				return "fencing: {agent: " + agent + ", targets: {vm1: {plug: 1}, vm2: {plug: 2}, vm3: {plug: 3}}}"
			},
		},
	}
}

// asks runs `vipd COMMAND -o json` on a host, and returns what that prints.
type asks func(command string) (Result, error)

func vipdOn(t *testing.T, h *Host) asks {
	return func(command string) (Result, error) { return h.Vipd(t.Context(), command, "-o", "json") }
}

// awaitBoth waits until a status has the code and doctor's check has a finding. Doctor must not report one problem twice.
func (f symptom) awaitBoth(t *testing.T, limit time.Duration, status, ill asks) {
	t.Helper()
	var known []diag.Diagnostic
	err := WaitFor(limit, func() (bool, error) {
		r, err := status("status")
		var s control.Status
		if err != nil || json.Unmarshal([]byte(r.Stdout), &s) != nil {
			return false, err
		}
		known = s.AllDiagnostics()
		for _, part := range s.Parts() {
			if part.Failover != nil {
				known = append(known, part.Failover.Reasons...)
			}
		}
		return slices.ContainsFunc(known, f.is), nil
	})
	if err != nil {
		t.Fatalf("the status lacks %s: %v; it has %q", f.code, err, diag.Lines(known))
	}
	r, err := ill("doctor")
	succeeds(t, err)
	var report doctor.Report
	succeeds(t, json.Unmarshal([]byte(r.Stdout), &report))
	i := slices.IndexFunc(report.Findings, func(d doctor.Finding) bool { return d.Check == f.check })
	if i < 0 || r.Code != 1 {
		t.Fatalf("doctor's check %q finds nothing, or its exit code is %d:\n%s", f.check, r.Code, r.Stdout)
	}
	own := report.Findings[i]
	for j, other := range report.Findings {
		if j != i && other.Code == own.Code && strings.HasSuffix(other.What, own.What) {
			t.Errorf("doctor says it twice:\n%s", r.Stdout)
		}
	}
}

// is reports whether d is the finding. Doubts share one code, so their texts must tell them apart.
func (f symptom) is(d diag.Diagnostic) bool {
	doubts := map[string]string{"configuration": "may lose its route", "other programs": "stops keepalived", "source check": "rp_filter"}
	return d.Code == f.code && (d.Code != diag.CodeFailoverUnverified || strings.Contains(d.Text, doubts[f.check]))
}

// start forms a cluster and provokes the finding. It returns the ill host.
func (a ailment) start(t *testing.T) *Host {
	t.Helper()
	l := newTestLab(t, Config{Hosts: a.hosts, Floating: netip.MustParseAddr("10.11.12.200")})
	var last *Daemon
	for _, h := range l.Hosts {
		cfg := VipdConfig{Binary: vipdOf(t), Detect: detect}
		if a.keys != nil {
			cfg.More = a.keys(t, h)
		}
		last = started(t, h, func() (*Daemon, error) { return h.StartVipd(cfg) })
	}
	succeeds(t, l.FormCluster(t.Context()))
	allVote(t, l)
	ill := l.Hosts[len(l.Hosts)-1]
	if a.provoke != nil {
		a.provoke(t, ill, last)
	}
	return ill
}

func TestStatusHasWhatDoctorFinds(t *testing.T) {
	t.Parallel()
	for name, a := range ailments() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ill := a.start(t)
			asked := ill
			if a.check == "daemon" {
				asked = ill.lab.Hosts[0]
			}
			a.awaitBoth(t, long, vipdOn(t, asked), vipdOn(t, ill))
		})
	}
}

// The findings that have a test of their own.
var (
	strandedService = symptom{"services", diag.CodeServiceNeedsVIP}
	unitBeforeVipd  = symptom{"services", diag.UnitBeforeVipd}
	unprobedHolder  = symptom{"probe", diag.CodeHolderUnprobed}
)

// The daemons run in the shipped unit's sandbox. The hooks belong to another group than the VIP that the service needs.
func TestStatusHasWhatDoctorFindsAboutUnits(t *testing.T) {
	t.Parallel()
	const system = "etc/systemd/system/"
	const hooks = "hooks: {master: /bin/systemctl start app, stop: /bin/systemctl stop app}"
	s := newSiteWith(t, "groups: {app: {vip: {interface: eth0, addresses: [192.0.2.10]}, "+hooks+"}}\n", map[string]string{
		"etc/web/site":         "listen 42.159.241.126:80;\n",
		system + "web.service": "[Service]\nExecStart=false\n[Install]\nWantedBy=multi-user.target\n",
		system + "app.service": "[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n",
	})
	s.run(s.vm2, "systemctl enable --now web && printf '[Unit]\\nAfter=app.service\\n' >/"+dropIns+"after.conf && systemctl daemon-reload")
	on := func(host *System) asks {
		return func(command string) (Result, error) { return host.Type(t.Context(), "vipd "+command+" -o json") }
	}
	strandedService.awaitBoth(t, long, on(s.vm1), on(s.vm2))
	unitBeforeVipd.awaitBoth(t, long, on(s.vm1), on(s.vm2))
}

// A host counts as left out only after two minutes.
func TestStatusKnowsThatTheLoadBalancerLeavesTheHolderOut(t *testing.T) {
	tier.Verify(t)
	t.Parallel()
	l := ailment{keys: func(*testing.T, *Host) string { return "probe: {listen: 0.0.0.0:761}" }}.start(t).lab
	holder, err := l.Agreed(t.Context())
	succeeds(t, err)
	for _, h := range l.Others(holder) {
		probes := fmt.Sprintf("while sleep 1; do curl -s -o /dev/null http://%s:761/; done", h.Address)
		_, err := l.Client.StartService(Service{Name: "probe-" + h.Name, Start: []string{"/bin/sh", "-c", probes}})
		succeeds(t, err)
	}
	unprobedHolder.awaitBoth(t, control.ProbeSilence+long, vipdOn(t, holder), vipdOn(t, holder))
}

// The manual has a row for each of doctor's checks, which a test of package doctor makes sure of.
func TestEachOfDoctorsChecksIsProvokedOrExplained(t *testing.T) {
	// Many kernels lack IPVS, so a test of package hostfacts gives the daemon's self-check a made-up table.
	provoked := []symptom{strandedService, unitBeforeVipd, unprobedHolder, {"IPVS", diag.CodeMemberIsRealServer}}
	for _, a := range ailments() {
		provoked = append(provoked, a.symptom)
	}
	_, table, _ := strings.Cut(testkit.Read(t, "../../docs/troubleshooting.md"), "\n| check | what it examines | in the status |")
	rows := regexp.MustCompile(`(?m)^\| ([^|]+) \|[^|]+\|([^|]*)\|([^|]*)\|$`).FindAllStringSubmatch(table, -1)
	if len(rows) == 0 {
		t.Fatal("the manual has no table of the checks")
	}
	for _, row := range rows {
		check := row[1]
		codes := regexp.MustCompile("`([a-z_]+)`").FindAllStringSubmatch(row[2], -1)
		if len(codes) == 0 && strings.TrimSpace(row[3]) == "" {
			t.Errorf("%s: name the status's code, or say why only doctor finds it", check)
		}
		for _, code := range codes {
			if !slices.Contains(provoked, symptom{check, diag.Code(code[1])}) {
				t.Errorf("%s: no case shows that the status has %s", check, code[1])
			}
		}
	}
}
