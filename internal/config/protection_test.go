package config

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/mount"
	"github.com/vipd/vipd/test/testkit"
)

const (
	protectionTop = "node: {name: vm1, address: 10.11.12.4}\ndata_dir: /absent\nvip: {interface: eth0, addresses: [192.0.2.10]}\n"
	nfsItem       = "{name: nas, ocf: a:Filesystem, params: {device: 'nas:/db', fstype: nfs4}"
)

// onHostWithMounts parses a file, and compares it with a host that has some mount units.
func onHostWithMounts(text string) (*Config, error) {
	c, err := parse("vipd.yaml", []byte(protectionTop+text), hostname)
	if err != nil {
		return nil, err
	}
	h := vm1()
	h.uid = uint32(os.Geteuid())
	h.mountOf = func(_ context.Context, unit string) (mount.Source, error) {
		name, _, _ := strings.CutLast(unit, ".")
		s, known := map[string]mount.Source{
			"disk": {What: "/dev/sdb"}, "nas": {What: "nas:/db", Type: "nfs"}, "tmp": {What: "tmpfs", Type: "tmpfs"},
		}[name]
		if !known {
			return s, os.ErrNotExist
		}
		return s, nil
	}
	return c, c.checkAgainst(h)
}

// expectWarning fails unless the file is accepted with one warning that has the code and contains want, or with none for "".
func expectWarning(t *testing.T, text string, code diag.Code, want string) *Config {
	t.Helper()
	c, err := onHostWithMounts(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	var all []error
	for _, group := range c.All() {
		all = append(all, group.Warnings()...)
	}
	if want == "" && len(all) == 0 {
		return c
	}
	if want == "" || len(all) != 1 {
		t.Errorf("%s: got %v, want %q", text, all, want)
	} else if d, _ := diag.Of(all[0]); d.Code != code || d.Hint == "" || !strings.Contains(hint.Text(all[0]), want) {
		t.Errorf("%s: got %+v, want %q", text, d, want)
	}
	return c
}

func TestUnprotectedDataIsRefused(t *testing.T) {
	const fenced, proceeds = "\nhooks: {fence: /bin/true}", "\nhooks: {fence: /bin/true, fence_failure: proceed}"
	for items, want := range map[string]string{
		"[disk.mount, apache2]":                       "vipd.yaml:4:12: services[0]: disk.mount uses the block device /dev/sdb",
		"[disk.automount]":                            "the group has no fencing",
		"[disk.swap]":                                 "{unit: disk.swap, allow_unfenced: true}",
		"[disk.mount]" + proceeds:                     "remove fence_failure: proceed",
		"[disk.mount]" + fenced:                       "",
		"[{unit: disk.mount, allow_unfenced: true}]":  "",
		"[{unit: disk.mount, allow_unfenced: false}]": "uses the block device",
		"[tmp.mount, unknown.mount, mariadb]":         "",
		"[nas.mount, postgresql@15-main]":             "vipd.yaml:4:23: services[1]: postgresql@15-main.service starts after the network file system nas.mount",
		"[nas.mount, nginx, inhouse]":                 "inhouse.service starts after",
		"[nas.mount, mariadb]" + fenced:               "",
		"[mariadb, nas.mount, tmp.mount]":             "",
		"[nas.mount, apache2, php8.2-fpm, httpd@a, {ocf: a:nginx}, {ocf: a:symlink}]": "",
		"[nas.mount, {unit: inhouse, allow_unfenced: true}]":                          "",
		"[" + nfsItem + "}, {ocf: a:pgsql}]": "pgsql starts " +
			"after the network file system nas",
		"[" + nfsItem + "}, {ocf: a:pgsql, name: nginx}]":                                                              "nginx starts after",
		"[" + nfsItem + ", allow_unfenced: true}, {ocf: a:pgsql}]":                                                     "",
		"[{ocf: a:Filesystem, params: {fstype: nfs, options: ro}}, mariadb]":                                           "",
		"[nas.mount]\ngroups: {b: {vip: {interface: eth0, addresses: [192.0.2.11]}, services: [mariadb, disk.mount]}}": "groups.b.services[1]: disk.mount",
	} {
		c, err := onHostWithMounts("services: " + items)
		if (err == nil) != (want == "") || !strings.Contains(hint.Text(err), want) {
			t.Errorf("%s: got %v, want %q", items, err, want)
		}
		if c != nil && (c.UnfencedStorage() == nil) != (want == "") {
			t.Errorf("%s: a restart is refused with %v", items, c.UnfencedStorage())
		}
	}
}

func TestUnfitFenceAgentIsRefusedWithStorageOrANewKey(t *testing.T) {
	for text, want := range map[string]string{
		"services: [disk.mount]\nfencing: {agent: fence_kdump, " + twoTargets + "}":   "fence_kdump switches nothing off",
		"services: [{ocf: a:LVM}]\nfencing: {agent: fence_kdump, " + twoTargets + "}": "a:LVM uses storage",
		"services: [" + nfsItem + ", check_level: 0}, {ocf: a:pgsql}]":                "services[1].ocf: pgsql starts after",
		"services: [a]\nvip_after: a\nfencing: {agent: fence_kdump, " + twoTargets + "}": "fencing.agent: " +
			"fence_kdump switches nothing off",
		"services: [{unit: disk.mount, allow_unfenced: true}, a]\nvip_after: a":                                              "",
		"services: [a]\nvip_after: a\ngroups: {b: {vip: {interface: eth0, addresses: [192.0.2.11]}, services: [tmp.mount]}}": "",
	} {
		if _, err := onHostWithMounts(text); want == "" && err != nil || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestFenceAgentThatIsUnfitIsAWarning(t *testing.T) {
	for _, test := range []struct {
		name, on, want string
		flaw           fence.Flaw
	}{
		{"fence_ipmilan", `automatic="0"`, "", fence.NoFlaw},
		{"fence_dummy", `automatic="0"`, "", fence.NoFlaw},
		{"fence_brocade", `automatic="1"`, "needs unfencing", fence.NeedsUnfencing},
		{"fence_scsi", `on_target="1"`, "vipd.yaml:4:18: fencing.agent: ", fence.NeedsUnfencing},
		{"fence_heuristics_ping", "", "switches nothing off", fence.SwitchesNothingOff},
		{"fence_compute", `automatic="1"`, "switches nothing off", fence.SwitchesNothingOff},
	} {
		agent := testkit.Script(t, strings.NewReplacer("fence_x", test.name, "<actions>", `<actions><action name="on" `+test.on+"/>").Replace(describingAgent))
		c := expectWarning(t, "fencing: {agent: "+agent+", params: {login: a}, "+twoTargets+"}", diag.CodeFenceAgentUnfit, test.want)
		if got := c.FenceFlaw(); got != test.flaw {
			t.Errorf("%s: got the flaw %d, want %d", test.name, got, test.flaw)
		}
	}
}

func TestAnAgentThatLeavesItsHostRunningDoesNotProtectStorage(t *testing.T) {
	agent := func(name, on string) string {
		return testkit.Script(t, strings.NewReplacer("fence_x", name, "<actions>", `<actions><action name="on" `+on+"/>",
			"<parameters>", `<parameters><parameter name="network_fencing"/>`).Replace(describingAgent))
	}
	azure := agent("fence_azure_arm", "")
	stored := filepath.Join(t.TempDir(), "fence.key")
	if err := os.WriteFile(stored, []byte("network-fencing=1"), 0o600); err != nil {
		t.Fatal(err)
	}
	const login = ", params: {login: a}, "
	for fencing, want := range map[string]string{
		azure + login + twoTargets: "",
		azure + ", params: {login: a, network_fencing: true}, " + twoTargets:        "cuts only the network",
		azure + login + "targets: {vm1: {ip: a}, vm2: {ip: b, network-fencing: 0}}": "cuts only the network",
		azure + login + twoTargets + ", params_file: " + stored:                     "cuts only the network",
		agent("fence_aws_vpc_net", "") + login + twoTargets:                         "cuts only the network",
		agent("fence_ifmib", `automatic="1"`) + login + twoTargets:                  "needs unfencing",
		agent("fence_scsi", `on_target="1"`) + login + twoTargets:                   "needs unfencing",
	} {
		fencing = "\nfencing: {agent: " + fencing + "}"
		for _, item := range []string{"disk.mount", "{ocf: a:LVM-activate}", "{ocf: a:iSCSILogicalUnit}", "{ocf: a:Filesystem, params: {fstype: ext4}}"} {
			c, err := onHostWithMounts("services: [" + item + "]" + fencing)
			if got := hint.Text(err); strings.Contains(got, "the group has no fencing") != (want != "") || !strings.Contains(got, want) {
				t.Errorf("%s with %s: got %v, want %q", item, fencing, err, want)
			}
			if c != nil && (c.UnfencedStorage() == nil) != (want == "") {
				t.Errorf("%s with %s: a restart is refused with %v", item, fencing, c.UnfencedStorage())
			}
		}
		expectWarning(t, "services: [{unit: disk.mount, allow_unfenced: true}]"+fencing, diag.CodeFenceAgentUnfit, want)
	}
	expectWarning(t, "services: [a]\nvip_after: a\nfencing: {agent: "+agent("fence_aws_vpc_net", "")+login+twoTargets+"}",
		diag.CodeFenceAgentUnfit, "cuts only the network")
}

func TestAllowUnfencedIsAChangeForAReload(t *testing.T) {
	before, after := parsed(t, protectionTop+"services: [a]"), parsed(t, protectionTop+"services: [{unit: a, allow_unfenced: true}]")
	if got := Difference(before, after); len(got) != 1 || got[0] != (Change{Key: "services[a.service].allow_unfenced", To: "true"}) {
		t.Errorf("got %v", got)
	}
}

func TestMissingStopHookIsAWarningInAnExclusiveGroup(t *testing.T) {
	const hooks = "hooks: {master: /bin/true, backup: /bin/true, fence: /bin/true}"
	expectWarning(t, hooks, diag.CodeStopHookMissing, "in the state FAULT or STOP")
}
