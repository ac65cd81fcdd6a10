package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

const twoTargets = "targets: {vm1: {ip: 192.0.2.1}, vm2: {ip: 192.0.2.2}}"

// oneProblem checks that err has one problem, with that text and without a secret.
func oneProblem(t *testing.T, input string, err error, want string) {
	t.Helper()
	if err == nil {
		if want != "" {
			t.Errorf("%s: accepted, want %s", input, want)
		}
	} else if want == "" || len(problems(t, err)) != 1 || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "m4rker") {
		t.Errorf("%s: want %q, got\n%v", input, want, err)
	}
}

func TestFencingRefusesMistakesAndShowsNoSecret(t *testing.T) {
	params := func(text string) string {
		return "fencing: {agent: fence_x, params: {" + text + "}, " + twoTargets + "}"
	}
	targets := func(text string) string { return "fencing: {agent: fence_x, targets: {" + text + "}}" }
	for text, want := range map[string]string{
		params("method: onoff"):                                         "",
		params("") + "\nhooks: {fence_failure: proceed}":                "",
		params("") + "\nhooks: {notify: /n, fence: /f}":                 "hooks.fence: cannot be used together with a fence agent",
		params("") + "\nhooks: {notify: /n, stop_last: true}":           "fencing is for services that must not",
		params("") + "\nhooks: {notify: /n, ignore_failure: true}":      "after which fencing must run",
		params("password: m4rker, Action: on"):                          "3:54: fencing.params.Action: would choose the action",
		params("option: reboot"):                                        "would choose the action",
		params("method: cycle"):                                         "could start the host again",
		params("version: 1"):                                            "succeed without fencing",
		params(`password: "m4rker\naction=on"`):                         "has a line break",
		params(`"a\naction": on`):                                       "has no valid name",
		params("password=m4rker"):                                       "has no valid name",
		params("password: a,m4rker"):                                    "needs one value",
		params("password: [m4rker]"):                                    "needs one value",
		params("passwd: m4rker, password: m4rker"):                      "is set already",
		params("password: 'm4rker"):                                     "not YAML",
		"fencing: {agent: fence_x, params: m4rker, " + twoTargets + "}": "is not a mapping",
		"fencing: {agent: ../x, " + twoTargets + "}":                    "is not the name or the path",
		"fencing: {agent: fence_x}":                                     "fencing.targets: is missing",
		targets(""):                                                     "is empty",
		targets("vm1: {}"):                                              "does not say which machine",
		targets("vm1: {plug: '', password: m4rker}"):                    "does not say which machine",
		targets("vm1: {plug: 1, action: on}"):                           "would choose the action",
		targets("vm1: {plug: 1}, vm1: {plug: 2}"):                       "is a duplicate",
		targets("'vm 1': {plug: 1}"):                                    "is not the name of a host",
		targets("vm1: {ip: a, password: m4rker}, vm2: {ipaddr: a}"):     "is the same machine as vm1",
		targets("vm1: {ip: a, plug: 1}, vm2: {ip: a, plug: 2}"):         "",
		"fencing:\n  agent: fence_x\n  " + twoTargets + "\n  params:\n    snmp: m4rker: x": "not YAML",
	} {
		_, err := parse("vipd.yaml", []byte(minimalFile+text+"\n"), hostname)
		oneProblem(t, text, err, want)
	}
}

func TestFencingChangesAreFoundAndShowNoSecret(t *testing.T) {
	file := func(n int) *Config {
		return accepted(t, fmt.Sprintf("node: {address: 10.11.12.4}\ngroups:\n  db:\n    vip: {interface: eth0, addresses: [10.11.12.20]}\n"+
			"    fencing: {agent: fence_x, params: {password: m4rker%[1]d}, targets: {vm1: {ip: 192.0.2.1, kg: m4rker%[1]d}, vm2: {ip: 192.0.2.%[1]d}}}\n", n))
	}
	got := fmt.Sprint(Difference(file(2), file(3)))
	if want := "[{groups.db.fencing.params password=… password=… } {groups.db.fencing.targets[vm1] ip=192.0.2.1 kg=… ip=192.0.2.1 kg=… } " +
		"{groups.db.fencing.targets[vm2] ip=192.0.2.2 ip=192.0.2.3 }]"; got != want {
		t.Errorf("got %s", got)
	}
	if text, err := file(2).Redacted(); err != nil || strings.Contains(text, "m4rker") || !strings.Contains(text, "192.0.2.2") {
		t.Errorf("Redacted = %s, %v", text, err)
	}
}

const describingAgent = `#!/bin/sh
[ "$(cat)" = action=metadata ] || exit 1
echo 'DeprecationWarning: <old>' >&2
echo '<?xml version="1.0" ?><resource-agent name="fence_x"><longdesc>a & b</longdesc><parameters>
<parameter name="action" required="1"/><parameter name="do" obsoletes="action"/>
<parameter name="ip" required="1" obsoletes="ipaddr"/><parameter name="ipaddr" required="1" deprecated="1"/>
<parameter name="username" required="1" obsoletes="login"/><parameter name="login" required="1" deprecated="1"/>
<parameter name="ipport" required="1"><content default="623"/></parameter>
<parameter name="password"/><parameter name="power_wait"/>
</parameters><actions><action name="off"/></actions></resource-agent>'
`

func TestFencingIsCheckedAgainstTheAgentAndTheHost(t *testing.T) {
	good := testkit.Script(t, describingAgent)
	for _, c := range []struct {
		agent, params, targets, stored string
		mode                           os.FileMode
		want                           string
	}{
		{good, "login: a, power-wait: 1", twoTargets, "password=m4rker", 0o600, ""},
		{good, "", twoTargets, "username=a", 0o400, ""},
		{good, "login: a, pasword: m4rker", twoTargets, "", 0o600, "fencing.params.pasword: is not a parameter of the agent"},
		{good, "usrname: a", twoTargets, "", 0o600, "did you mean username?"},
		{good, "login: a, do: on", twoTargets, "", 0o600, "would choose the action"},
		{good, "login: a, pcmk_host_map: x", twoTargets, "", 0o600, "Pacemaker's"},
		{good, "login: a", twoTargets, "\nm4rker=x", 0o600, "the name in line 2 of"},
		{good, "login: a", twoTargets, "m4rker", 0o600, "is not name=value"},
		{good, "login: a", twoTargets, "password=m4rker", 0o640, "only vipd may read it"},
		{good, "login: a", "targets: {vm1: {ip: a}, vm2: {ipport: 1}}", "", 0o600, "fencing.targets.vm2: the agent requires ip"},
		{good, "login: a", "targets: {vm2: {ip: a}}", "", 0o600, "this host, vm1, has no target"},
		{good, "login: a", "targets: {vm1: {ip: a, params_file: /absent}}", "", 0o600, "targets.vm1.params_file: \"/absent\" cannot be read"},
		{"fence_absent", "", twoTargets, "", 0o600, "/usr/sbin/fence_absent"},
		{testkit.Script(t, "#!/bin/sh\necho no module; exit 1\n"), "", twoTargets, "", 0o600, `no usable metadata: exit status 1: "no module"`},
		{testkit.Script(t, "#!/bin/sh\n"), "", twoTargets, "", 0o600, "prints no <resource-agent>"},
		{testkit.Script(t, strings.Replace(describingAgent, `"off"`, `"reboot"`, 1)), "", twoTargets, "", 0o600, "no action off"},
	} {
		file := filepath.Join(t.TempDir(), "fence.key")
		if err := os.WriteFile(file, []byte(c.stored), c.mode); err != nil {
			t.Fatal(err)
		}
		h := vm1()
		h.uid = uint32(os.Geteuid())
		text := fmt.Sprintf("fencing:\n  agent: %s\n  params: {%s}\n  params_file: %s\n  %s\ndata_dir: /absent\n", c.agent, c.params, file, c.targets)
		err := accepted(t, strings.Replace(minimalFile, "{", "{name: vm1, ", 1)+text).checkAgainst(h)
		if oneProblem(t, text, err, c.want); err != nil && problems(t, err)[0].Prevents != Holding {
			t.Errorf("%s keeps vipd from starting", text)
		}
	}
}
