package agent

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/testkit"
)

// scenario plays a file. A line that begins with "> " is an event; the lines below are the actions
// that follow. The kernel obeys, unless the file says that the kernel fails. Everything else
// answers only when the file says so.
type scenario struct {
	state  State
	now    time.Time
	bind   string // how the kernel fails
	unbind string
	trace  []string

	route   bool // bind is the failure of a route
	expired bool // the lifetime of the addresses has ended

	preparing, waiting int    // the ids of the last such actions
	fencing            uint64 // the term of the last fencing
}

func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scenarios: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			testkit.Golden(t, file, play(t, testkit.Read(t, file)))
		})
	}
}

func play(t *testing.T, text string) string {
	s := &scenario{now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	for line := range strings.Lines(text) {
		switch line = strings.TrimSpace(line); {
		case strings.HasPrefix(line, "#"):
			s.trace = append(s.trace, line)
		case strings.HasPrefix(line, "> "):
			s.trace = append(s.trace, "", line)
			for command := range strings.SplitSeq(line[2:], ";") {
				if e := s.parse(t, strings.TrimSpace(command)); e != nil {
					s.take(t, e)
				}
			}
		}
	}
	return strings.Join(s.trace, "\n") + "\n"
}

func (s *scenario) parse(t *testing.T, command string) Event {
	word, rest, _ := strings.Cut(command, " ")
	failure := rest
	if rest == "ok" {
		failure = ""
	}
	var err error
	if failure != "" {
		err = errors.New(failure)
	}
	switch word {
	case "policy":
		s.policy(t, rest)
		return nil
	case "reload", "reload-added", "reload-untold":
		was := s.state.Policy
		s.state.Policy = Policy{}
		s.policy(t, rest)
		e := PolicyChanged{s.state.Policy, word == "reload-added", word == "reload-untold"}
		s.state.Policy = was
		return e
	case "bind-fails":
		s.bind = failure
		return nil
	case "route-fails":
		s.bind, s.route = failure, failure != ""
		return nil
	case "lifetime-ends":
		s.expired = true
		return nil
	case "unbind-fails":
		s.unbind = failure
		return nil
	case "gate":
		return GateChecked{Err: failure}
	case "bindable":
		return Bindable{Err: failure}
	case "no-carrier":
		return Bindable{Err: "no carrier", Tolerate: time.Second}
	case "health":
		return HealthChanged{Healthy: failure == "", Reason: failure}
	case "exclusive":
		return HealthChanged{Healthy: true, Excluded: failure}
	case "service":
		v := health.ServiceVerdict{ID: s.state.Service.ID, Up: true}
		if rest != "up" {
			v.Up, v.Failure = false, rest
		}
		return HealthChanged{Healthy: true, Service: v}
	case "shift":
		disk := cluster.Check{Name: "disk"}
		_, _ = fmt.Sscan(rest, &disk.Weight)
		disk.Healthy = disk.Weight > 0
		return HealthChanged{Healthy: true, Checks: []cluster.Check{disk}}
	case "pause":
		return PauseChanged{Paused: true}
	case "resume":
		return PauseChanged{}
	case "lease", "ending", "lost", "expired", "superseded", "replaced", "chosen", "freeze", "thaw", "preferred":
		return s.lease(word, rest)
	case "hook-done":
		return HookDone{Role: s.state.Hook.Role, Err: failure}
	case "hook-missing":
		return HookDone{Role: s.state.Hook.Role, Missing: true}
	case "drift":
		return Drifted{Missing: rest == "missing"}
	case "stop":
		return StopAsked{Hasty: rest == "hasty"}
	case "tick":
		s.now = s.now.Add(time.Second)
		return Tick{}
	case "pass":
		d, err := time.ParseDuration(rest)
		if err != nil {
			t.Fatal(err)
		}
		s.now = s.now.Add(d)
		return Tick{}
	}
	if e := s.service(t, word, rest); e != nil {
		return e
	}
	if e := s.others(word, rest, err); e != nil {
		return e
	}
	t.Fatalf("unknown command %q", command)
	return nil
}

// policy sets the configuration from words such as "drain=10s".
func (s *scenario) policy(t *testing.T, words string) {
	p := &s.state.Policy
	flags := map[string]*bool{
		"witness": &p.Witness, "preempt": &p.Preempt, "prepare": &p.Prepare, "release": &p.Release, "fence": &p.Fence, "proceed": &p.FenceProceeds,
		"wait-for-hook": &p.WaitForHook, "bequeath": &p.Bequeath, "await-probes": &p.AwaitProbes, "stop-last": &p.StopLast, "holder-checks": &p.HolderChecks,
		"detached": &p.Detached,
		"balanced": &p.Balanced, "replaces": &p.Replaces, "displaced": &p.Displaced, "service": &p.Service, "exclusive": &p.Exclusive, "vip-later": &p.VIPLater,
	}
	durations := map[string]*time.Duration{"grace": &p.Grace, "drain": &p.DrainTime, "preempt-delay": &p.PreemptDelay}
	for word := range strings.FieldsSeq(words) {
		name, value, _ := strings.Cut(word, "=")
		var err error
		switch {
		case flags[name] != nil:
			*flags[name] = true
		case durations[name] != nil:
			*durations[name], err = time.ParseDuration(value)
		case name == "items":
			p.Items = strings.ReplaceAll(value, ",", " ")
		case name == "unhooked":
			p.Unhooked = strings.ReplaceAll(value, ",", " ")
		case name == "priority":
			_, err = fmt.Sscan(value, &p.Priority)
		default:
			err = errors.New("unknown policy")
		}
		if err != nil {
			t.Fatalf("%s: %v", word, err)
		}
	}
}

// lease is a change of the lease, as the election reports it.
func (s *scenario) lease(word, rest string) Event {
	e := LeaseChanged(s.state.Lease)
	e.Preferred, e.Ending = "", false
	switch word {
	case "ending":
		e.Ending = true
	case "lease":
		e.Held, e.Leading, e.Superseded, e.Replaced = true, true, false, false
		_, _ = fmt.Sscan(rest, &e.Term)
	case "lost":
		e.Held, e.Leading = false, false
	case "expired":
		e.Held, e.Leading = false, true
		_, _ = fmt.Sscan(rest, &e.Term)
	case "chosen":
		e.Held, e.Leading, e.Chosen = false, true, true
		_, _ = fmt.Sscan(rest, &e.Term)
	case "superseded":
		e.Held, e.Leading, e.Superseded = false, false, true
	case "replaced":
		e.Replaced = true
	case "freeze":
		e.Frozen = true
	case "thaw":
		e.Frozen = false
	case "preferred":
		e.Preferred = rest
	}
	return e
}

// others is an event from other members, or a request to them.
func (s *scenario) others(word, rest string, err error) Event {
	switch word {
	case "transfer":
		return TransferAsked{Request{ID: 1, Target: rest, Reason: "asked for by an operator", Cause: cluster.ByOperator}}
	case "transfer-hasty":
		return TransferAsked{Request{ID: 1, Target: rest, Reason: "asked for by an operator", Cause: cluster.ByOperator, Hasty: true}}
	case "found":
		return Found{Request: s.request(), To: &cluster.Member{Name: rest, Healthy: true, Addresses: []string{"192.0.2.10/32"}}}
	case "found-no-address":
		return Found{Request: s.request(), To: &cluster.Member{Name: rest, Healthy: true}}
	case "found-unhealthy":
		return Found{Request: s.request(), To: &cluster.Member{Name: rest, Able: true}}
	case "found-none":
		return Found{Request: s.request(), Err: errors.New("no other healthy member is in contact")}
	case "prepared":
		return Prepared{ID: s.preparing, Err: err}
	case "prepared-instead":
		return Prepared{ID: s.preparing, Instead: &cluster.Member{Name: rest, Healthy: true}}
	case "unarranged":
		return Prepared{ID: s.preparing, Err: errors.New(rest), Unarranged: true}
	case "prepared-late":
		return Prepared{ID: s.preparing - 1, Err: err}
	case "waited-late":
		return Waited{ID: s.waiting - 2}
	case "waited":
		return Waited{ID: s.waiting}
	case "handed-over":
		return HandedOver{Err: err}
	case "preempted":
		return Preempted{Err: err}
	case "claimed":
		e := Claimed{Term: s.state.Lease.Term}
		for name := range strings.FieldsSeq(rest) {
			e.Dirty = append(e.Dirty, dirty.Suspect{Name: name})
		}
		return e
	case "recorded":
		return ReleaseRecorded{Term: s.state.Release.Void, Err: hint.Text(err)}
	case "claim-fails":
		return Claimed{Term: s.state.Lease.Term, Err: rest}
	case "fenced":
		if err != nil {
			return Fenced{Term: s.fencing, Err: rest}
		}
		return Fenced{Term: s.fencing}
	case "prepare-asked":
		return PrepareAsked{Request: 7}
	case "prepare-done":
		return PrepareDone{Request: 7, Err: err}
	}
	return nil
}

func (s *scenario) request() int {
	if s.state.Search.Request != nil {
		return s.state.Search.Request.ID
	}
	return 0
}

// mostSteps is more than one event can lead to, unless the agent binds or unbinds in a loop.
const mostSteps = 100

func (s *scenario) take(t *testing.T, e Event) {
	for n, queue := 0, []Event{e}; len(queue) > 0; n, queue = n+1, queue[1:] {
		if n > mostSteps {
			t.Fatalf("the agent does not come to rest after %+v", e)
		}
		var actions []Action
		answering, service := s.state.Answering(), s.state.Holding(s.now).Service
		s.state, actions = Step(s.state, queue[0], s.now)
		if now := s.state.Answering(); now != answering {
			s.trace = append(s.trace, "  the probe says "+map[bool]string{true: "yes", false: "no"}[now])
		}
		if now := s.state.Holding(s.now).Service; now != service && now != "" {
			s.trace = append(s.trace, "  the service is "+string(now))
		}
		for _, a := range actions {
			s.trace = append(s.trace, "  "+describe(a))
			switch a := a.(type) {
			case Prepare:
				s.preparing = a.ID
			case AwaitProbes:
				s.waiting = a.ID
			case Wait:
				s.waiting = a.ID
			case RunFence:
				s.fencing = a.Term
			case Bind:
				queue = append(queue, Bound{Err: s.bind, OfRoutes: s.route})
			case Unbind:
				queue = append(queue, Unbound{Err: s.unbind, Expired: s.expired})
			}
		}
	}
}

func describe(a Action) string {
	switch a := a.(type) {
	case SetRun:
		return describeRun(a)
	case RunHook:
		return fmt.Sprintf("hook %s after %q, term %d: %s", a.Role, a.Previous, a.Term, a.Reason)
	case StartChecks:
		return "start the checks" + map[bool]string{true: ", the service counts as up"}[a.Up]
	case StopChecks:
		return "stop the checks"
	case SetCondition:
		return describeCondition(a.Condition)
	case FindSuccessor:
		return strings.TrimSuffix("find successor "+strings.TrimPrefix(strconv.Quote(a.Target), `""`), " ") +
			map[lease.Fitness]string{lease.Unwell: ", unhealthy if necessary"}[a.Least]
	case Prepare:
		what := map[[2]bool]string{{true, true}: "prepare", {false, true}: "look again", {false, false}: "record"}[[2]bool{a.Warm, a.Recheck}]
		if a.Arranged {
			what += ", without a write,"
		}
		return fmt.Sprintf("%s to hand over to %s: %s", what, a.To.Name, a.Reason) +
			map[cluster.Cause]string{cluster.ByOperator: " (by an operator)"}[a.Cause]
	case AwaitProbes:
		return "wait for the probes of this host and " + a.To.Name
	case Wait:
		return "wait " + a.For.String()
	case HandOver:
		if a.To == nil {
			return "record that it has let go"
		}
		return "hand over to " + a.To.Name + map[bool]string{true: ", and record that it has let go"}[a.Released != 0]
	case Preempt:
		return "preempt: " + a.Reason
	case RunFence:
		return fmt.Sprintf("fence %s, term %d: %s", a.Previous.Name, a.Term, a.Reason)
	case RecordRelease:
		return fmt.Sprintf("record the release of term %d", a.Term)
	case RecordFenced:
		return "record that " + a.Previous.Name + " is fenced"
	case RunPrepare:
		return "hook PREPARE: " + a.Reason
	case Reply:
		text := fmt.Sprintf("reply: to %q, error %v", a.To, a.Err)
		if a.HookErr != "" {
			text += ", hook failed: " + a.HookErr
		}
		return text
	}
	return strings.ToLower(strings.TrimPrefix(fmt.Sprintf("%T", a), "agent."))
}

func describeCondition(s fitness.Condition) string {
	name := map[lease.Fitness]string{lease.Unable: "unable", lease.Unwell: "unhealthy", lease.LastResort: "last resort", lease.Ready: "ready"}[s.Fitness]
	text := strings.TrimSuffix("condition "+name+": "+s.Reason, ": ")
	if s.RetryAt != 0 {
		text += "; may try again at " + time.Unix(s.RetryAt, 0).UTC().Format(time.TimeOnly)
	}
	if s.Priority != cluster.DefaultPriority {
		text += fmt.Sprintf(", priority %d", s.Priority)
	}
	if s.Paused {
		text += ", paused"
	}
	if s.ServiceFailed {
		text += ", service failed"
	}
	if s.SlowHook != "" {
		text += ", slow " + s.SlowHook + " hook"
	}
	if s.StopFailure != "" {
		text += "; " + s.StopFailure
	}
	for _, c := range s.Checks {
		text += ", check " + c.Name
	}
	return text
}

func TestTheStateSaysHowTheLastHookWent(t *testing.T) {
	began := time.Date(2026, 11, 23, 3, 0, 0, 0, time.UTC)
	s := State{Hook: Hook{Role: Backup, Since: began, Running: true}}
	for _, c := range []struct {
		e    HookDone
		took time.Duration
	}{{HookDone{Role: Backup, Err: "exit status 1"}, 3 * time.Second}, {HookDone{Role: Backup}, time.Second}} {
		if got, _ := Step(s, c.e, began.Add(c.took)); got.Hook.Err != c.e.Err || got.Hook.Took != c.took {
			t.Errorf("after %+v: %q, took %s", c.e, got.Hook.Err, got.Hook.Took)
		}
	}
}

// An operator asks for a transfer while this host looks for a successor for its own sake. The lead
// is lost before a successor is found. The request must not wait for the next lead.
func TestATransferThatTheLossOfTheLeadHasOvertakenIsAnswered(t *testing.T) {
	now := time.Date(2026, 11, 23, 3, 0, 0, 0, time.UTC)
	s := State{}
	var replies []Reply
	for _, e := range []Event{
		GateChecked{},
		HealthChanged{Healthy: true},
		LeaseChanged{Held: true, Leading: true, Term: 3},
		Bound{},
		HealthChanged{Reason: "sick"},
		TransferAsked{Request{ID: 7, Target: "vm3"}},
		LeaseChanged{Term: 3},
		Found{Err: errors.New("led no longer")},
	} {
		var actions []Action
		s, actions = Step(s, e, now)
		for _, a := range actions {
			if r, ok := a.(Reply); ok {
				replies = append(replies, r)
			}
		}
	}
	if len(replies) != 1 || replies[0].Request != 7 || replies[0].Err == nil || s.Search.Request != nil {
		t.Errorf("replies %+v, still asked %+v", replies, s.Search.Request)
	}
}

func TestWhyGivesAReasonBeforeTheFirstHook(t *testing.T) {
	now := time.Date(2026, 11, 23, 3, 0, 0, 0, time.UTC)
	s := State{}
	if got, want := s.Why(now), "the gate is not armed yet"; got != want {
		t.Errorf("before the first event: %q, want %q", got, want)
	}
	for _, e := range []Event{GateChecked{}, LeaseChanged{Held: true, Leading: true, Term: 3}, HealthChanged{Healthy: true}} {
		s, _ = Step(s, e, now)
	}
	if got, want := s.Why(now), "starting"; s.Hook.Role != "" || got != want {
		t.Errorf("while it binds the VIPs: role %q, reason %q, want none and %q", s.Hook.Role, got, want)
	}
}

// The failure is over, and no hook runs because of that.
func TestTheStateDoesNotGiveAReasonThatIsOver(t *testing.T) {
	now := time.Date(2026, 11, 23, 3, 0, 0, 0, time.UTC)
	s := State{}
	for _, c := range []struct {
		e    Event
		want string
	}{
		{GateChecked{}, "not every check has run yet"},
		{HealthChanged{Healthy: true}, "ready"},
		{HookDone{Role: Backup}, "ready"},
		{PauseChanged{Paused: true}, "paused by an operator"},
		{PauseChanged{}, "ready"},
		{HealthChanged{Reason: "appsvc: exit status 1"}, "appsvc: exit status 1"},
		{HookDone{Role: Fault}, "appsvc: exit status 1"},
		{HealthChanged{Healthy: true}, "ready"},
		{HookDone{Role: Backup}, "ready"},
		{LeaseChanged{Held: true, Leading: true, Term: 3}, "ready"},
		{Bound{}, "the lease was gained"},
		{HookDone{Role: Master, Err: "exit status 1"}, "the MASTER hook failed: exit status 1"},
	} {
		if s, _ = Step(s, c.e, now); s.Why(now) != c.want {
			t.Errorf("after %#v: %q, want %q", c.e, s.Why(now), c.want)
		}
	}
}
