package reload

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/rollout"
	"github.com/vipd/vipd/internal/control"
)

// noListings offers nothing to the other members.
type noListings struct{ Listings }

func (noListings) Offer(*config.Config) map[string]string { return nil }

// rehearsed returns the answer to a dry run that another member has ordered, also as JSON.
func (r *rig) rehearsed() (rollout.Answer, string) {
	r.Helper()
	r.Listings = noListings{}
	answer, err := r.ObeyMember(r.Context(), "peer", rollout.Order{DryRun: true})
	r.must(err)
	encoded, err := json.Marshal(answer)
	r.must(err)
	return answer, string(encoded)
}

func TestAnswerToAMemberHasNoSecret(t *testing.T) {
	withRig(t, "top 1 | hooks: {event: /bin/old hunter2}", func(r *rig) {
		r.write(`top 1 | hooks: {event: [/bin/sh, -c, "login hunter2"]}, ` +
			`checks: [{name: a, script: /bin/a hunter2}, {name: b, http: {url: "http://127.0.0.1/?hunter2"}}]`)
		if answer, text := r.rehearsed(); len(answer.Changes) < 3 || strings.Contains(text, "hunter2") {
			t.Errorf("for a valid file: %s", text)
		}
		r.Read = func() (*config.Config, error) {
			return config.Vet("-", strings.NewReader("hooks: {notify: /bin/a hunter2 | cat}\nnonsense: 1"))
		}
		_, text := r.rehearsed()
		if !strings.Contains(text, `stdin:2:1: unknown key \"nonsense\"`) || strings.Contains(text, "hunter2") {
			t.Errorf("for an invalid file: %s", text)
		}
	})
}

func TestAnswerToAMemberFitsIntoACall(t *testing.T) {
	withRig(t, "top 1", func(r *rig) {
		const count = 1000
		var checks []string
		for i := range count {
			checks = append(checks, fmt.Sprintf("{name: check%d, file: /run/ready}", i))
		}
		r.write("top 1 | checks: [" + strings.Join(checks, ", ") + "]")
		if answer, text := r.rehearsed(); len(answer.Changes)+answer.Omitted != count || len(text) > 64<<10 {
			t.Errorf("%d changes and %d more in %d bytes", len(answer.Changes), answer.Omitted, len(text))
		}
	})
}

func TestAFileIsValidatedAgainAfterItsDryRunOnlyIfItHasChanges(t *testing.T) {
	for file, want := range map[string]int{"top 1": 1, "top 1 | checks: [{name: a, script: /bin/a}]": 2} {
		withRig(t, "top 1", func(r *rig) {
			validations := 0
			r.Fit = func(context.Context, *config.Config) error {
				validations++
				return nil
			}
			r.write(file)
			planned, _ := r.rehearsed()
			applied, err := r.ObeyMember(r.Context(), "peer", rollout.Order{Plan: planned.Plan})
			r.must(err)
			if validations != want || len(applied.Refusals) > 0 {
				t.Errorf("%s: %d validations, want %d; refusals: %q", file, validations, want, applied.Refusals)
			}
		})
	}
}

func TestDryRunTriesNewChecksExceptScripts(t *testing.T) {
	for keys, want := range map[string]rollout.Outlook{
		"tcp: 80":              {Priority: 100, Obstacle: "check a fails"},
		"tcp: 80, weight: -20": {Priority: 80},
		"tcp: 80, weight: 20":  {Priority: 100},
		"script: /bin/a":       {Priority: 100, Doubt: "check a is a script, which was not tried"},
	} {
		withRig(t, "top 1", func(r *rig) {
			r.write("top 1 | checks: [{name: a, " + keys + "}]")
			answer, text := r.rehearsed()
			got := answer.Groups[0]
			if !got.Holds || got.Priority != want.Priority || got.Obstacle != want.Obstacle || got.Doubt != want.Doubt {
				t.Errorf("%s: got %s, want %+v", keys, text, want)
			}
			alone, err := r.Reload(r.Context(), control.Reload{DryRun: true})
			r.must(err)
			warns := strings.Contains(fmt.Sprint(alone.Warnings), "check a fails")
			if warns != strings.HasPrefix(keys, "tcp") {
				t.Errorf("%s: a dry run on this host alone warns of %q", keys, alone.Warnings)
			}
			if trace := r.takeTrace(); trace != "" {
				t.Errorf("%s: a dry run has done %s", keys, trace)
			}
		})
	}
}

func TestHolderCheckThatFailsIsRefusedUnlessTheReloadStartsTheService(t *testing.T) {
	const check = "checks: [{name: a, tcp: 80, when: holder}]"
	for file, isRefused := range map[string]bool{
		"top 1 | " + check: true,
		"top 1 | " + check + ", hooks: {notify: /bin/true}": false,
	} {
		withRig(t, "top 1", func(r *rig) {
			r.write(file)
			answer, text := r.rehearsed()
			if strings.Contains(fmt.Sprint(answer.Refusals), "check a fails") != isRefused || len(answer.Warnings) > 0 {
				t.Errorf("%s: %s", file, text)
			}
			if _, err := r.Reload(r.Context(), control.Reload{}); (err != nil) != isRefused {
				t.Errorf("%s: the reload of this host alone ends with %v", file, err)
			}
		})
	}
}
