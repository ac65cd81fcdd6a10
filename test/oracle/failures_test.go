//go:build integration

package oracle

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/lab"
)

// The steps that show a failback or a wait which the import has added.

// master returns the index of the host that has the first instance, or -1.
func (r *run) master() int {
	return slices.IndexFunc(r.vipd.Hosts, func(h *lab.Host) bool { return h.Name == r.network[r.instances[0].vip()] })
}

// crashAndReturn ends the master's daemons without a script, as a power cut does, and starts them again.
func (r *run) crashAndReturn() error {
	host := r.master()
	if !r.crash || host < 0 {
		return nil
	}
	r.killKeepalived(host)
	r.vipd.daemons[host].Kill()
	r.keepalived.clear(r.t, host, r.instances)
	r.vipd.clear(r.t, host, r.instances)
	if err := r.compare("the crash of " + hostName(host)); err != nil {
		return err
	}
	must(r.t, errors.Join(r.keepalived.daemons[host].Restart(), r.vipd.daemons[host].Restart()))
	r.expectsCalls = true // both run the scripts of their start
	return r.compare("the return of " + hostName(host))
}

// unplugAndReturn takes the master's carrier on both sides, and gives it back.
func (r *run) unplugAndReturn() error {
	host := r.master()
	if !r.cable || host < 0 {
		return nil
	}
	r.unplugged = hostName(host)
	must(r.t, errors.Join(r.keepalived.Hosts[host].PullCable(), r.vipd.Hosts[host].PullCable()))
	if err := r.compare("the pulled cable of " + r.unplugged); err != nil {
		return err
	}
	must(r.t, errors.Join(r.keepalived.Hosts[host].PlugCable(), r.vipd.Hosts[host].PlugCable()))
	r.unplugged = ""
	r.expectsCalls = true
	return r.compare("the return of the cable of " + hostName(host))
}

// killKeepalived kills the VRRP process first, which would otherwise stop gracefully when its parent ends.
func (r *run) killKeepalived(host int) {
	dir := r.keepalived.Hosts[host].Dir
	text, err := os.ReadFile(dir + "/vrrp.pid")
	must(r.t, err)
	child, err := strconv.Atoi(strings.TrimSpace(string(text)))
	must(r.t, err)
	parent := r.keepalived.daemons[host]
	must(r.t, parent.Signal(unix.SIGSTOP))
	must(r.t, unix.Kill(child, unix.SIGKILL))
	parent.Kill()
	must(r.t, errors.Join(os.Remove(dir+"/vrrp.pid"), os.Remove(dir+"/keepalived.pid")))
}

// changeWhileScriptsHang changes a check on the master, whose notify scripts hang meanwhile. The VIPs must move, and
// the next scripts must start, as under keepalived.
func (r *run) changeWhileScriptsHang() error {
	host := r.master()
	if r.hang == "" || host < 0 {
		return nil
	}
	file := filepath.Join(r.dir, "hanging."+hostName(host))
	must(r.t, os.WriteFile(file, nil, 0o644))
	r.toggle(result{host, r.hang})
	err := r.compare(fmt.Sprintf("%s on %s, whose scripts hang", r.hang, hostName(host)))
	must(r.t, os.Remove(file))
	if err != nil {
		return err
	}
	r.allow(scripts, "those of the present state follow one that has outlasted its state")
	r.expectsCalls = true
	return r.compare("the end of the hang")
}

// checkForFailback returns an error if a host waits to take a VIP that keepalived leaves where it is. Its hold-down
// would hide that for longer than a step lasts.
func (r *run) checkForFailback(step string) error {
	for deadline := time.Now().Add(limit); ; time.Sleep(steady) {
		waiting := r.waitingHost()
		if waiting == "" {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("after %s, only under vipd %s", step, waiting)
		}
	}
}

// waitingHost describes a running host that is going to preempt, or returns "".
func (r *run) waitingHost() string {
	for _, in := range r.instances {
		holder := r.vipd.Host(r.network[in.vip()])
		if holder == nil {
			continue
		}
		status, _ := r.status(holder, in) // an unknown one has no members
		least := memberOf(status, holder.Name).Priority
		for i, h := range r.vipd.Hosts {
			m := memberOf(status, h.Name)
			if r.vipd.daemons[i].PID() != 0 && h.Name != r.unplugged && m.Healthy && m.Preempt && m.Priority > least {
				return h.Name + " is going to take " + in.vip()
			}
		}
	}
	return ""
}

// groupFlags select the group of an instance in a command.
func (r *run) groupFlags(in instance) []string {
	if name := r.groups[in.vip()]; name != "" {
		return []string{"--group", name}
	}
	return nil
}

// status returns what vipd on a host says about the group of an instance.
func (r *run) status(h *lab.Host, in instance) (status control.Status, known bool) {
	answer, err := h.Vipd(r.t.Context(), append([]string{"status", "--output", "json"}, r.groupFlags(in)...)...)
	known = err == nil && json.Unmarshal([]byte(answer.Stdout), &status) == nil
	return status, known
}

func memberOf(status control.Status, name string) control.Member {
	for _, m := range status.Cluster.Members {
		if m.Name == name {
			return m
		}
	}
	return control.Member{}
}
