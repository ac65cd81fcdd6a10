package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/vipd/vipd/test/lab"
)

// nodeScript is process 1 of a Pacemaker node, started in the host's directory. All that the node
// writes stays there or ends with its namespaces. It can reach neither a watchdog nor SysRq.
const nodeScript = `hostname "$1"
mkdir -p dev corosync
install -d -o hacluster -g haclient pacemaker/{,cib,pengine,cores,blackbox} log/pacemaker
[[ -e pacemaker/cib/cib.xml ]] || install -o hacluster -g haclient -m 600 cib.xml pacemaker/cib
mount -t tmpfs -o mode=755 dev dev
for device in null zero random urandom; do cp -a "/dev/$device" dev; done
ln -s /proc/self/fd dev/fd
mkdir -m 1777 dev/shm
mount --move dev /dev
[[ ! -e /proc/sysrq-trigger ]] || mount --bind /dev/null /proc/sysrq-trigger
mount -t sysfs -o ro sys /sys
mount -t tmpfs -o mode=755 run /run
mkdir /run/resource-agents
mount --bind corosync /var/lib/corosync
mount --bind pacemaker /var/lib/pacemaker
mount --bind log /var/log
mount -t tmpfs -o mode=755 agents /usr/lib/ocf/resource.d/pacemaker
cp agent /usr/lib/ocf/resource.d/pacemaker/check
corosync -f -c "$PWD/corosync.conf" &
until corosync-cmapctl -g totem.version &>/dev/null; do sleep 0.1; done
pacemakerd &
wait
`

// corosyncConf leaves out real-time priority, which vipd and keepalived don't have either.
const corosyncConf = `totem {
	version: 2
	cluster_name: bench
	crypto_cipher: aes256
	crypto_hash: sha256
	keyfile: %s
	%s
}
quorum {
	provider: corosync_votequorum
}
system {
	sched_rr: no
	move_to_root_cgroup: no
}
logging {
	to_syslog: no
	to_stderr: yes
}
nodelist {
%s}
`

// cibXML has no fencing. Stickiness keeps the VIP from returning to a rebooted node.
const cibXML = `<cib validate-with="pacemaker-3.0" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options">
	<nvpair id="fencing" name="stonith-enabled" value="false"/>
</cluster_property_set></crm_config>
<nodes/>
<resources><group id="all">%s
	<primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
		<instance_attributes id="vip-attributes">
			<nvpair id="vip-ip" name="ip" value="%s"/>
			<nvpair id="vip-nic" name="nic" value="eth0"/>
			<nvpair id="vip-mask" name="cidr_netmask" value="32"/>
		</instance_attributes>
		<operations><op id="vip-monitor" name="monitor" interval="10s"/></operations>
	</primitive>
</group></resources>
<constraints/>
<rsc_defaults><meta_attributes id="defaults">
	<nvpair id="stickiness" name="resource-stickiness" value="1"/>
	<nvpair id="threshold" name="migration-threshold" value="1"/>
</meta_attributes></rsc_defaults>
</configuration><status/></cib>
`

const checkResource = `<primitive id="check" class="ocf" provider="pacemaker" type="check">
	<operations><op id="check-monitor" name="monitor" interval="1s"/></operations>
</primitive>`

// checkAgent is a resource agent that only runs the check script of the other systems. An agent for
// Apache would add the service's stop and start to Pacemaker's time.
const checkAgent = `#!/bin/sh
case $1 in
start) touch /run/checked ;;
stop) rm -f /run/checked ;;
monitor) [ -e /run/checked ] || exit 7; %q || exit 1 ;;
meta-data) echo '<resource-agent name="check"><version>1.0</version><parameters/><actions/></resource-agent>' ;;
*) exit 3 ;;
esac
`

// startPacemaker starts Corosync and Pacemaker on a host. Without a check script the VIP is the
// only resource.
func (a *arena) startPacemaker(h *lab.Host, check string) (*lab.Daemon, error) {
	var nodes, timers, resource string
	for i, member := range a.Hosts {
		nodes += fmt.Sprintf("\tnode {\n\t\tname: %s\n\t\tnodeid: %d\n\t\tring0_addr: %s\n\t}\n", member.Name, i+1, member.Address)
	}
	if a.system.token > 0 {
		timers = fmt.Sprintf("token: %d\n\ttoken_coefficient: 0", a.system.token.Milliseconds())
	}
	if check != "" {
		resource = checkResource
	}
	key, problems := a.Dir+"/authkey", []error{}
	if h == a.Hosts[0] {
		problems = append(problems, os.WriteFile(key, []byte(strings.Repeat(rand.Text(), 10)), 0o600))
	}
	for name, text := range map[string]string{
		"corosync.conf": fmt.Sprintf(corosyncConf, key, timers, nodes),
		"cib.xml":       fmt.Sprintf(cibXML, resource, a.Floating),
		"agent":         fmt.Sprintf(checkAgent, check),
	} {
		_, err := h.WriteFile(name, text, 0o755)
		problems = append(problems, err)
	}
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	return h.StartService(lab.Service{Name: "pacemaker", Start: []string{
		"unshare", "--mount", "--ipc", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-ec", nodeScript, "node", h.Name,
	}})
}

// onNode runs a command of Pacemaker in the namespaces of a node.
func (a *arena) onNode(ctx context.Context, h *lab.Host, args ...string) (string, error) {
	ns := fmt.Sprintf("/proc/%d/ns/", a.Daemons[h].PID())
	if own, err := os.Readlink("/proc/self/ns/mnt"); err != nil {
		return "", err
	} else if its, err := os.Readlink(ns + "mnt"); err != nil || its == own {
		return "", fmt.Errorf("%s is not running", h)
	}
	enter := []string{"nsenter", "--mount=" + ns + "mnt", "--ipc=" + ns + "ipc", "--uts=" + ns + "uts", "--pid=" + ns + "pid_for_children"}
	return h.Run(ctx, append(enter, args...)...)
}

// pacemakerHolder waits until all nodes are online and the cluster has nothing left to do.
func (a *arena) pacemakerHolder(ctx context.Context) (holder *lab.Host, err error) {
	err = poll(ctx, "Pacemaker is idle with all nodes", func() bool {
		lab.Pause(ctx, 3*pollInterval) // its commands are expensive
		if holder = a.Prober.Answering(); holder == nil {
			return false
		}
		for _, h := range a.Hosts {
			if status, err := a.onNode(ctx, h, "crm_mon", "--one-shot"); err != nil || !strings.Contains(status, "Online: [ vm1 vm2 vm3 ]") {
				return false
			}
		}
		_, err := a.onNode(ctx, holder, "crm_resource", "--wait", "--timeout", "10s")
		return err == nil
	})
	return holder, err
}

func crmResource(operation string) action {
	return func(ctx context.Context, a *arena, h *lab.Host) error {
		_, err := a.onNode(ctx, h, "crm_resource", "--resource", "all", operation)
		return err
	}
}

func pacemakerSwitchover() fault {
	return fault{switchedOver, crmResource("--move"), probe, crmResource("--clear")}
}
