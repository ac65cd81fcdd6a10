//go:build integration

package oracle

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/google/go-cmp/cmp"
)

// This file compares what the arguments of a script do not show: how often it runs, in which order on two hosts, and with
// which environment.

// countChecks returns how often each check has run on each host.
func (r *run) countChecks() map[*side]map[string]int {
	counts := make(map[*side]map[string]int)
	for _, s := range []*side{r.keepalived, r.vipd} {
		counts[s] = make(map[string]int)
		calls := s.calls(r.t, r.dir)
		for host := range r.hosts {
			for _, c := range r.checks {
				log := hostName(host) + "." + c.name
				counts[s][log] = len(calls[log])
			}
		}
	}
	return counts
}

// compareChecksSince expects each check to have run about equally often on both sides. The steps take at least seven
// intervals, so a check that runs for each of two groups exceeds the margin.
func (r *run) compareChecksSince(before map[*side]map[string]int) error {
	now := r.countChecks()
	for log := range now[r.vipd] {
		want := now[r.keepalived][log] - before[r.keepalived][log]
		got := now[r.vipd][log] - before[r.vipd][log]
		if margin := 2 + want/4; got > want+margin || got < want-margin {
			return fmt.Errorf("during the steps, %s ran %d times under keepalived and %d times under vipd", log, want, got)
		}
	}
	return nil
}

// compareOrder expects the old holder of a VIP to have started a script before the new one, if it has under keepalived.
func (r *run) compareOrder(step string, network map[string]string) (err error) {
	calls := make(map[*side]map[string][]call)
	for _, s := range []*side{r.keepalived, r.vipd} {
		calls[s] = s.timedCalls(r.t, r.dir)
	}
	for _, in := range r.instances {
		from, to := r.network[in.vip()], network[in.vip()]
		if from == "" || to == "" || from == to {
			continue
		}
		starts := func(s *side) (demotion, promotion string) {
			return r.firstStart(calls[s], r.compared[s], from, in, false), r.firstStart(calls[s], r.compared[s], to, in, true)
		}
		if demotion, promotion := starts(r.keepalived); demotion == "" || promotion < demotion {
			continue
		}
		if demotion, promotion := starts(r.vipd); promotion != "" && promotion < demotion {
			err = fmt.Errorf("after %s, only under vipd %s has started the scripts of %s before %s", step, to, in.name, from)
		}
	}
	for s, logs := range calls {
		for _, log := range logs {
			r.compared[s] = max(r.compared[s], log[len(log)-1].start)
		}
	}
	return err
}

// firstStart returns the start of a host's first script after a given one that promotes or demotes an instance, or "".
// The scripts of all that shares a group with the instance count, since vipd starts those one after the other.
func (r *run) firstStart(calls map[string][]call, after, host string, of instance, promotes bool) (first string) {
	var owners []string
	for _, in := range r.instances {
		if r.groups[in.vip()] == r.groups[of.vip()] {
			owners = append(owners, in.name)
		}
	}
	if r.sync != nil && of.id < 2 {
		owners = append(owners, r.sync.name)
	}
	for _, owner := range owners {
		for _, c := range slices.Concat(calls[host+"."+owner+".state"], calls[host+"."+owner+".notify"]) {
			if c.start > after && (stateOf(c.arguments) == "MASTER") == promotes && (first == "" || c.start < first) {
				first = c.start
			}
		}
	}
	return first
}

var stateArgument = regexp.MustCompile(`\|notify_(master|backup|fault|stop)\b|\|(MASTER|BACKUP|FAULT|STOP)\|\d+$`)

// stateOf returns the state for which a notify script was called.
func stateOf(arguments string) string {
	m := stateArgument.FindStringSubmatch(arguments)
	if m == nil {
		return ""
	}
	return strings.ToUpper(m[1] + m[2])
}

var exported = regexp.MustCompile(`(?m)^export (\w+)=['"](.*)['"]$`)

// environments returns those of the notify scripts so far. It skips one that is being written.
func (r *run) environments(s *side) (all []map[string]string) {
	files, err := filepath.Glob(filepath.Join(r.dir, "environment."+s.name+".*"))
	must(r.t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(r.t, err)
		env := make(map[string]string)
		for _, m := range exported.FindAllStringSubmatch(string(text), -1) {
			env[m[1]] = m[2]
		}
		if len(env) > 0 {
			all = append(all, env)
		}
	}
	return all
}

// compareEnvironments expects vipd's scripts to get what keepalived's get from their unit, and true VIPD_ variables.
func (r *run) compareEnvironments(step string) error {
	common := func(env map[string]string) map[string]string {
		env = maps.Clone(env)
		maps.DeleteFunc(env, func(name, _ string) bool {
			isOfShell := slices.Contains([]string{"PWD", "OLDPWD", "SHLVL", "_"}, name)
			return isOfShell || name == "ARGUMENTS" || name == "SIDE" || name == "HOME" || strings.HasPrefix(name, "VIPD_") // scripts
		})
		return env
	}
	want := r.environments(r.keepalived)
	for _, env := range r.environments(r.vipd) {
		if len(want) > 0 && !maps.Equal(common(want[0]), common(env)) {
			return fmt.Errorf("after %s, the environments differ (-keepalived +vipd):\n%s", step, cmp.Diff(common(want[0]), common(env)))
		}
		if err := r.checkVariables(env); err != nil {
			return fmt.Errorf("after %s, %w: %q", step, err, env)
		}
	}
	return nil
}

// checkVariables compares the VIPD_ variables of a notify script with its arguments.
func (r *run) checkVariables(env map[string]string) error {
	host, log, _ := strings.Cut(env["ARGUMENTS"], "|")
	state := stateOf(env["ARGUMENTS"])
	runsStopInFault := r.legacy.stop != "" && state == "STOP" && env["VIPD_STATE"] == "FAULT" // see stopByScript
	i := slices.IndexFunc(r.instances, func(in instance) bool { return strings.HasPrefix(log, in.name+".") })
	switch {
	case env["VIPD_STATE"] != state && !runsStopInFault:
		return errors.New("VIPD_STATE is not the state of the script")
	case state != "MASTER" && env["VIPD_LEADER"] == host:
		return errors.New("VIPD_LEADER names a host that does not hold")
	case !slices.Contains(strings.Fields(env["VIPD_ADDRESSES"]), r.instances[max(i, 0)].vip()), env["VIPD_INTERFACE"] != "eth0":
		return errors.New("the variables do not name the VIP")
	}
	return nil
}
