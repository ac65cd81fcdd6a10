//go:build integration

package lab

import (
	"fmt"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/diag"
)

// testAgent runs while /run/NAME exists, and has its parameter text in that file. While /run/lie exists, its stop does nothing.
const testAgent = `#!/bin/sh
state=/run/$OCF_RESOURCE_INSTANCE
case $1 in
meta-data) echo '<resource-agent name="liar"><version>1.1</version><parameters><parameter name="text" required="1"/><parameter name="password"/></parameters>
	<actions><action name="start" timeout="20s"/><action name="stop" timeout="7s"/>` +
	`<action name="monitor" timeout="20s" interval="300ms"/><action name="validate-all" timeout="20s"/></actions></resource-agent>' ;;
start) echo "starting with $OCF_RESKEY_password"; printf %s "$OCF_RESKEY_text" >$state ;;
stop) echo "stop $OCF_RESKEY_text $OCF_RESKEY_CRM_meta_timeout" >>/out/trace; [ -e /run/lie ] || rm -f $state ;;
monitor) [ -e $state ] || exit 7; [ ! -e /run/weak ] || { echo "ocf-exit-reason:weak $OCF_RESKEY_password" >&2; exit 190; } ;;
validate-all) [ "$OCF_RESKEY_text" != bad ] || { echo "ocf-exit-reason:bad $OCF_RESKEY_password" >&2; exit 6; } ;;
esac
`

const agentFile = "usr/lib/ocf/resource.d/test/liar"

func TestOCFAgentsRunOutsideTheSandbox(t *testing.T) {
	t.Parallel()
	s := newSiteWith(t, `services:
  - {name: data, ocf: "heartbeat:Filesystem", params: {device: scratch, directory: /srv/data, fstype: tmpfs}, interval: 500ms}
  - {ocf: "heartbeat:Dummy", interval: 500ms}
  - app
hooks: {fence: [/bin/sh, -c, 'echo fence $VIPD_OLD_HOLDER >>/out/trace']}
`, map[string]string{"srv/data/below": ""})
	const runs, rests = "mountpoint /srv/data && test -e /run/resource-agents/Dummy-Dummy.state", "test -e /srv/data/below && " +
		"! test -e /run/resource-agents/Dummy-Dummy.state"
	s.run(s.vm1, runs+" && vipd status | grep 'service  data: running' && vipd status -o json | grep heartbeat:Filesystem && touch /srv/data/kept")
	s.run(s.vm1, "vipd restart && systemctl restart vipd-scripts && test -e /srv/data/kept")

	s.run(s.vm2, "mount -t tmpfs scratch /srv/data")
	s.eventually(s.vm2, rests+" && vipd status -o json | grep "+string(diag.UnitOnStandby))

	s.run(s.vm1, "test -e /srv/data/kept && vipd transfer vm2 && "+rests)
	s.eventually(s.vm2, runs)
	s.run(s.vm2, "rm /run/resource-agents/Dummy-Dummy.state")
	s.eventually(s.vm1, runs+" && systemctl is-active app")
	s.run(s.vm2, rests+" && vipd status -o json | grep 'Dummy.*does not run' && vipd resume")

	s.eventually(s.vm1, "vipd status --check")
	s.run(s.vm1, "systemctl --no-block poweroff")
	s.eventually(s.vm2, runs)
	s.traces(s.vm2, "start app") // and nobody was fenced
}

func TestOCFStopThatDoesNothingKeepsTheSuccessorWaiting(t *testing.T) {
	t.Parallel()
	const text, secret = `$(touch /run/ran) %n ${HOME} "'`, "m4rker"
	s := newSiteWith(t, fmt.Sprintf("services: [{ocf: 'test:liar', params: {text: %q, password: %s}}]\n", text, secret), map[string]string{
		agentFile: testAgent, dropIns + "private.conf": "[Service]\nExecStartPre=+chmod 600 /etc/vipd/vipd.yaml\n",
	})
	if got := s.run(s.vm1, "cat /run/liar; ! test -e /run/ran"); got != text {
		t.Errorf("the agent got %q, want %q", got, text)
	}
	s.run(s.vm1, "touch /run/weak")
	s.eventually(s.vm1, "vipd status -o json | grep "+string(diag.CodeResourceDegraded))
	output := s.run(s.vm1, "vipd status; vipd status -o json; vipd check; vipd doctor; vipd events; systemctl show 'vipd*'; cat /proc/[0-9]*/cmdline; "+
		"vipd report /tmp/r.tar.gz && tar xzOf /tmp/r.tar.gz; sed -i 's/password: m4/&2/' /etc/vipd/vipd.yaml; vipd reload --dry-run; rm /run/weak")
	if at := strings.Index(output+s.vm1.Read("out/log"), secret); at >= 0 || !strings.Contains(output, "services[liar].params.password") {
		s.fatal("a secret at %d, or no change, in\n%s", at, output)
	}

	// A daemon that comes back to another file stops what its predecessor has started.
	s.run(s.vm1, `sed -i 's/params: .*/params: {text: second}}]/' /etc/vipd/vipd.yaml; vipd pause vm2; systemctl kill --signal KILL vipd`)
	s.eventually(s.vm1, "grep second /run/liar && grep '^stop .*touch.* 7000$' /out/trace && vipd resume vm2")
	s.eventually(s.vm1, "vipd status -o json | grep "+string(diag.CodeConfigDiffers))
	s.run(s.vm2, `sed -i 's/params: .*/params: {text: second}}]/' /etc/vipd/vipd.yaml && vipd reload`)

	s.eventually(s.vm1, "vipd status --check")
	s.run(s.vm1, "touch /run/lie; systemctl stop vipd")
	s.eventually(s.vm2, "vipd status --check | grep 'CRITICAL'; vipd status | grep 'vipd confirm-stopped vm1' && grep 'the services wait' /out/log")
	s.run(s.vm2, "vipd status --check; test $? = 2 && ! test -e /run/liar && vipd confirm-stopped vm1")
	s.eventually(s.vm2, "test -e /run/liar")
}

func TestOCFItemsAreExaminedByCheck(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 1})
	h := l.Hosts[0]
	s := &unitSite{T: t, Lab: l}
	s.vm1 = bootSystemd(t, h, vipdOf(t), map[string]string{
		"etc/systemd/system/lab.target": "[Unit]\nWants=dbus.socket\n", agentFile: testAgent,
		"usr/lib/ocf/resource.d/test/clustered": "#!/bin/sh\ncrm_attribute -n x -v 1\n",
		dropIns + "b.conf":                      "[Service]\nEnvironment=VIPD_SCRIPT_RUNNER=\n",
	})
	s.vm2 = s.vm1
	s.eventually(s.vm1, "systemctl is-active dbus.socket")
	write := func(item string) string {
		return fmt.Sprintf("printf 'node: {address: %s}\nvip: {interface: eth0, addresses: [%s]}\nservices: [%s]\n' >/etc/vipd/vipd.yaml; ",
			h.Address, l.Floating, item)
	}
	for item, want := range map[string]string{
		`{ocf: heartbeat:Dumy}`: "did you mean heartbeat:Dummy?",
		`{ocf: test:clustered}`: "needs Pacemaker: it calls crm_attribute",
		`{ocf: test:liar}`:      "requires the parameter text",
		`{ocf: test:liar, params: {password: m4rker, txt: x}}`:    "vipd.yaml:3:56: services[0].params: test:liar has no parameter txt",
		`{ocf: test:liar, params: {password: m4rker, text: bad}}`: "validate-all found parameters that are invalid on every host (exit code 6): bad …",
	} {
		if got := s.run(s.vm1, write(item)+"vipd check 2>&1; true"); !strings.Contains(got, want) || strings.Contains(got, "m4rker") {
			t.Errorf("%s: vipd check prints\n%s\nwant %q", item, got, want)
		}
	}
	s.run(s.vm1, write("{ocf: heartbeat:Dummy}")+"systemctl start vipd && vipd init")
	s.eventually(s.vm1, "vipd status | grep 'OCF agents need root and no sandbox' && ! test -e /run/resource-agents/Dummy-Dummy.state")
}
