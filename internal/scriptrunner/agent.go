package scriptrunner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"

	"github.com/vipd/vipd/internal/hint"
)

// RunAgent is [Route.Run] for an OCF agent, which never runs in a sandbox: there its stop could do nothing, and its
// monitor could fail to see that. Outside a daemon it runs as a child of this process.
func (r Route) RunAgent(ctx context.Context, j Job) error {
	return capture(false, j.Read, func(out *os.File) error {
		if r.remote() {
			req := request{Op: opRun, Args: j.Command.Argv[len(r.Spec.Command):], Env: j.Command.Env}
			if taken, err := r.Dispatcher.ask(ctx, 2*maxAcceptTimeout, req, out, r.Spec); taken {
				return err
			}
			return r.Dispatcher.whyUnavailable(r.Spec)
		}
		if r.Dispatcher != nil && confined() {
			return hint.New("OCF agents need root and no sandbox, and this daemon has no script runner",
				"run vipd as root in the shipped vipd.service, or list systemd units instead")
		}
		j.Command.Env = slices.Concat(r.Spec.Agent, j.Command.Env)
		return j.execute(ctx, out)
	})
}

func (d *Dispatcher) whyUnavailable(s Spec) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	why := d.unavailable[s.id()].err()
	if why == nil { // another request has got through since
		why = errSilent
	}
	return hint.Add(fmt.Errorf("OCF agents need the script runner: %w", why),
		"`systemctl status 'vipd-scripts*'` shows its state; `vipd status` may name the remedy")
}

// confined reports whether this process lacks some of root's powers, or has its own view of the mounts.
func confined() bool {
	noNewPrivileges, fewCapabilities := restrictions()
	own, _ := os.Readlink("/proc/self/ns/mnt")
	host, _ := os.Readlink("/proc/1/ns/mnt")
	return os.Geteuid() != 0 || noNewPrivileges || fewCapabilities || own != host
}

// agentVariable matches what a request may add to the environment that the configuration file gives an agent.
var agentVariable = regexp.MustCompile(`^(?:OCF_RESKEY_CRM_meta_(?:timeout|interval)=[0-9]+|OCF_CHECK_LEVEL=[12]0)$`)

// checkAction accepts only what the daemon asks of an agent.
func (s Spec) checkAction(req request) error {
	actions := []string{"meta-data", "monitor", "stop", "start"}
	switch {
	case len(req.Args) != 1 || !slices.Contains(actions, req.Args[0]), slices.ContainsFunc(req.Env, func(v string) bool { return !agentVariable.MatchString(v) }):
		return fmt.Errorf("%s does not take this action or these variables", s.Key)
	case s.Retired && req.Args[0] == "start":
		return errors.New("the configuration file no longer has " + s.Key + " with these parameters")
	}
	return nil
}

// errConfined is why a runner with a restrictive drop-in refuses agents.
var errConfined = hint.New("it is confined, and OCF agents must not be", "remove the restrictions from its unit with `systemctl edit`")

// retired returns those scripts of an earlier daemon that can stop what it has left: its agents, and some of its hooks.
func retired(scripts map[string]Spec) map[string]Spec {
	kept := make(map[string]Spec)
	for id, s := range scripts {
		s.Retired = true
		if s.Agent != nil || slices.Contains([]string{"hooks.backup", "hooks.fault", "hooks.stop", "hooks.notify"}, s.Key) {
			kept[id] = s
		}
	}
	return kept
}
