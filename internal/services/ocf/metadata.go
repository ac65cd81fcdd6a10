package ocf

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/agentspec"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
)

// defaultTimeout is Pacemaker's, for an action without advice.
const defaultTimeout = 20 * time.Second

// Metadata is the part of an agent's meta-data that vipd uses.
type Metadata agentspec.Metadata

// ParamError is a problem with one parameter, which may be missing.
type ParamError struct {
	Name string
	error
}

func (e ParamError) Unwrap() error { return e.error }

// Inspect runs the agent's meta-data action. It returns all reasons why r cannot run on this host; those about a
// parameter are of the type [ParamError].
func Inspect(ctx context.Context, host Runner, r *Resource) (Metadata, []error) {
	result := call(ctx, new(program.Runner), host, r, Call{Action: "meta-data", Timeout: defaultTimeout})
	if result.Code != codeSuccess {
		return Metadata{}, []error{result.err()}
	}
	decoded, err := agentspec.DecodeMetadata(result.raw)
	m := Metadata(decoded)
	if err != nil || len(m.Actions) == 0 {
		return m, []error{hint.New(r.Agent()+" prints no valid meta-data", "`OCF_ROOT="+Root+" "+hint.Quote(r.Path())+" meta-data` shows what it prints")}
	}
	if major, _, _ := strings.Cut(strings.TrimSpace(m.Version), "."); major == "2" {
		return m, []error{hint.New(r.Agent()+" is written for OCF 2", "use an agent for OCF 1.0 or 1.1")}
	}
	if m.advice("promote").Name != "" && !among(r.Type, standaloneAgents) {
		return m, []error{r.promotable()}
	}
	return m, m.checkParams(r)
}

func (m Metadata) checkParams(r *Resource) (problems []error) {
	var known, missing []string
	for _, p := range m.Parameters {
		known = append(known, p.Name)
		if among(p.Required, "1 true") && p.Deprecated == nil && p.Content.Default == "" && r.Params[p.Name] == "" {
			missing = append(missing, p.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Params)) {
		if slices.Contains(known, name) {
			continue
		}
		remedy := strings.TrimSuffix("remove it; the agent's parameters are: "+strings.Join(known, ", "), "; the agent's parameters are: ")
		if strings.EqualFold(name, "OCF_CHECK_LEVEL") || name == "check_level" {
			remedy = "remove it from params, and give the item the key check_level: 10 or 20"
		} else if near, ok := hint.Nearest(name, known); ok {
			remedy = "did you mean " + near + "?"
			missing = slices.DeleteFunc(missing, func(m string) bool { return m == near })
		}
		problems = append(problems, ParamError{name, hint.New(r.Agent()+" has no parameter "+name, remedy)})
	}
	for _, name := range missing {
		problems = append(problems, ParamError{name, hint.New(r.Agent()+" requires the parameter "+name, "add "+name+" to params")})
	}
	return problems
}

// advice returns what the agent advises for an action: at the lowest depth, and without a role if it can.
func (m Metadata) advice(action string) (found agentspec.Action) {
	plain := func(a agentspec.Action) bool { return a.Role == "" && (a.Depth == "" || a.Depth == "0") }
	for _, a := range m.Actions {
		if a.Name == action && (found.Name == "" || (plain(a) && !plain(found))) {
			found = a
		}
	}
	return found
}

// Timing returns the timing of r, with the agent's advice where r has none.
func (m Metadata) Timing(r *Resource) Timing {
	monitor := m.advice("monitor")
	advised := Timing{span(m.advice("start").Timeout), span(m.advice("stop").Timeout), span(monitor.Timeout), span(monitor.Interval)}
	for _, a := range m.Actions {
		if r.CheckLevel > 0 && a.Name == "monitor" && a.Depth == strconv.Itoa(r.CheckLevel) { // a deeper check may need longer
			advised.Monitor = max(advised.Monitor, span(a.Timeout))
		}
	}
	return r.Timing.or(advised).or(Timing{defaultTimeout, defaultTimeout, defaultTimeout, 10 * time.Second})
}

// span parses a time of the meta-data, such as 20, 20s or 2min. It returns 0 for anything else.
func span(text string) time.Duration {
	text = strings.NewReplacer("msec", "ms", "sec", "s", "min", "m", "hr", "h", " ", "").Replace(text)
	if _, err := strconv.Atoi(text); err == nil {
		text += "s"
	}
	d, _ := time.ParseDuration(text)
	return max(d, 0)
}

// Validate runs the agent's validate-all action, if it has one, and returns a warning if that fails. first says
// that no other item starts before r.
func Validate(ctx context.Context, host Runner, r *Resource, first bool) []diag.Diagnostic {
	m, problems := Inspect(ctx, host, r)
	if len(problems) > 0 || m.advice("validate-all").Name == "" {
		return nil
	}
	result := call(ctx, new(program.Runner), host, r, Call{Action: "validate-all", Timeout: max(span(m.advice("validate-all").Timeout), defaultTimeout)})
	if result.Code == codeSuccess || result.Code == codeUnimplemented || (!first && result.Code != codeNotConfigured) {
		return nil // an earlier item may provide what is missing
	}
	return []diag.Diagnostic{diag.ResourceInvalid(r.Name, fmt.Sprint(result.err()))}
}
