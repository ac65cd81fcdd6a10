// Package ocf runs resource agents by the Open Cluster Framework's Resource Agent API 1.1, with the conventions that
// Pacemaker has added: probes, CRM_meta_timeout, CRM_meta_interval and ocf-exit-reason.
package ocf

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/redact"
)

// Root is OCF_ROOT.
const Root = "/usr/lib/ocf"

// Resource is an agent with its parameters. It is never changed once it is in use.
type Resource struct {
	Name     string            `json:"name"`
	Provider string            `json:"provider"`
	Type     string            `json:"type"`
	Params   map[string]string `json:"params"`
	Timing   Timing            `json:"timing"`
	// Stored names the parameters that come from params_file, whose values are all secret.
	Stored []string `json:"stored,omitempty"`
	// CheckLevel is the depth of the recurring monitor: 0, 10 or 20.
	CheckLevel int `json:"check_level,omitzero"`
}

// Timing holds the timeouts of the actions and the monitor's interval. A zero value means the agent's advice.
type Timing struct {
	Start    time.Duration `json:"start"`
	Stop     time.Duration `json:"stop"`
	Monitor  time.Duration `json:"monitor"`
	Interval time.Duration `json:"interval"`
}

// or fills the zero values of t from other.
func (t Timing) or(other Timing) Timing {
	return Timing{cmp.Or(t.Start, other.Start), cmp.Or(t.Stop, other.Stop), cmp.Or(t.Monitor, other.Monitor), cmp.Or(t.Interval, other.Interval)}
}

// Agent returns PROVIDER:TYPE.
func (r *Resource) Agent() string { return r.Provider + ":" + r.Type }

// Path returns the agent's program.
func (r *Resource) Path() string { return Root + "/resource.d/" + r.Provider + "/" + r.Type }

// Same reports whether r and other, which may be nil, differ at most in their timing and their check level.
func (r *Resource) Same(other *Resource) bool {
	if r == nil || other == nil {
		return r == other
	}
	return r.Name == other.Name && r.Agent() == other.Agent() && maps.Equal(r.Params, other.Params)
}

// Digest is equal for resources that are the [Resource.Same]. It would let a reader test guesses of a secret, so
// it is not for output.
func (r *Resource) Digest() string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(r.environment(), "\x00"))))
}

// environment returns the variables that all actions get.
func (r *Resource) environment() []string {
	env := []string{
		"OCF_ROOT=" + Root, "OCF_RA_VERSION_MAJOR=1", "OCF_RA_VERSION_MINOR=1", "OCF_EXIT_REASON_PREFIX=" + reasonPrefix,
		"OCF_RESOURCE_INSTANCE=" + r.Name, "OCF_RESOURCE_PROVIDER=" + r.Provider, "OCF_RESOURCE_TYPE=" + r.Type,
	}
	for _, name := range slices.Sorted(maps.Keys(r.Params)) {
		env = append(env, "OCF_RESKEY_"+name+"="+r.Params[name])
	}
	return env
}

// Secrets returns the values of the parameters, and their parts, whose names suggest a secret; the longest first.
func (r *Resource) Secrets() (found []string) {
	for name, value := range r.Params {
		if redact.IsSecretName(name) || slices.Contains(r.Stored, name) {
			found = append(append(found, value), strings.Split(value, "\n")...)
		}
		found = append(found, redact.Secrets(value)...)
	}
	const shortest = 4 // a value such as "no" would match inside other words
	found = slices.DeleteFunc(found, func(s string) bool { return len(s) < shortest })
	slices.SortFunc(found, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	return slices.Compact(found)
}

// redact removes the secrets from what the agent has printed.
func (r *Resource) redact(text string) string {
	for _, value := range r.Secrets() {
		text = strings.ReplaceAll(text, value, "…")
	}
	return text
}
