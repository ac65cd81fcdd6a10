package drill

import (
	"errors"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/hint"
)

// roleChange is a hook and the jobs of the units that went with it. It is recorded when it ends, because
// the host may be in another role when the conductor asks.
type roleChange struct {
	term  uint64 // of the lease, for a start of the service
	steps []cluster.DrillStep
}

// stopsService reports whether h is the first hook after the MASTER hook.
func stopsService(h agent.Hook) bool { return h.Previous == agent.Master && h.Role != agent.Master }

// NoteHook records a hook that has ended, see [agent.Config].
func (r *Runner) NoteHook(h agent.Hook) {
	switch {
	case h.Role == agent.Master:
		r.started.Store(&roleChange{h.Term, r.hookSteps(h)})
	case stopsService(h):
		r.stopped.CompareAndSwap(nil, &roleChange{steps: r.hookSteps(h)})
	}
}

// hookSteps returns the steps of a hook that has just ended, in the order in which they ran.
func (r *Runner) hookSteps(h agent.Hook) []cluster.DrillStep {
	host := r.Settings().Node.Name
	var jobs, hook []cluster.DrillStep
	for _, u := range r.Units.Reports() {
		if job := u.Last; !job.Began.Before(h.Since) {
			jobs = append(jobs, cluster.DrillStep{Host: host, What: job.String(), Took: job.Took, Err: cluster.Brief(hint.Text(job.Err))})
			h.Took -= job.Took
		}
	}
	if h.Role == agent.Master && (h.OfUnits || h.Cancelled) {
		return jobs // the hook has not run
	}
	if h.OfUnits {
		h.Err = ""
	}
	if r.Settings().Hooks.Notifies() {
		hook = append(hook, cluster.DrillStep{Host: host, What: "notify " + string(h.Role), Took: max(0, h.Took), Err: cluster.Brief(h.Err)})
	}
	if h.Role == agent.Master {
		return append(jobs, hook...)
	}
	slices.Reverse(jobs)
	return append(hook, jobs...)
}

// stageText returns the name of a switchover stage in a drill report.
func stageText(s agent.Stage) string {
	return [...]string{
		agent.Staying: "", agent.Preparing: "prepare", agent.Timing: "wait for the probes", agent.Draining: "drain",
		agent.Hooking: "stop the service", agent.Unbinding: "release the VIPs", agent.Moving: "hand over",
	}[s]
}

// Steps returns what this host did in a drill, and how long that took: the previous holder has stopped
// the service, and any other host may have started it.
func (r *Runner) Steps(d cluster.Drill) (steps []cluster.DrillStep) {
	if d.From != r.Settings().Node.Name {
		if start := r.started.Load(); start != nil && start.term > d.Term {
			return slices.Clone(start.steps)
		}
		return nil
	}
	if d.Kind != cluster.DrillCrash {
		for _, lap := range r.Agent.Laps() {
			steps = append(steps, cluster.DrillStep{Host: d.From, What: stageText(lap.Stage), Took: lap.Took})
		}
	}
	if stop := r.stopped.Load(); stop != nil {
		steps = append(steps, stop.steps...)
	}
	return steps
}

// tell reports what this host did and saw in a drill. The previous holder refuses until it has stopped the
// service, and the conductor asks again.
func (r *Runner) tell(d cluster.Drill) (Answer, error) {
	held := d.From == r.Settings().Node.Name
	if h := r.Agent.State().Hook; held && h.Running && stopsService(h) {
		return Answer{}, errors.New("the service is still stopping")
	}
	steps := r.Previous
	if !held || d.Kind != cluster.DrillStop || steps == nil || r.resumed.Load() {
		steps = r.Steps(d)
	}
	return Answer{Steps: steps, View: r.endWatch()}, nil
}

// Busy reports whether a drill that is in progress needs this process. It does not need a host that only probes, which
// never hears of the end if the conductor fails.
func (r *Runner) Busy() bool { return r.drilling.Load() || r.conducts.Load() > 0 || r.Restarts() }
