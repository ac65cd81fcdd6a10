package scriptrunner

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/vipd/vipd/internal/fence"
)

// Spec is a script as the configuration file names it.
type Spec struct {
	Group    string   `json:"group"` // empty for the default group
	Key      string   `json:"key"`   // as in hooks.notify or checks[web]
	Command  []string `json:"command"`
	User     string   `json:"user"`
	Instance string   `json:"instance"` // the argument after INSTANCE, for a hook
	// Sandboxed says that the file wants the script in the daemon's sandbox.
	Sandboxed bool `json:"sandboxed"`
	// Umask is that of the script in octal digits; empty for that of its parent.
	Umask string `json:"umask,omitempty"`
	// Agent is the environment of an OCF agent, and nil for a script. Only the runner sets Retired: an earlier daemon
	// has used the agent or hook, and the file no longer has it.
	Agent   []string `json:"agent,omitempty"`
	Retired bool     `json:"retired,omitempty"`
	// Fence has the parameters, if the script is a fence agent.
	Fence *fence.Device `json:"fence,omitempty"`
}

// id names the script in requests. It differs between two versions of a script, which may both be in use during
// a reload. A daemon and a runner of different releases must agree on it.
func (s Spec) id() string {
	words := slices.Concat([]string{s.User, s.Instance, strconv.FormatBool(s.Sandboxed)}, s.Command, s.Agent)
	if s.Umask != "" {
		words = append(words, "umask "+s.Umask)
	}
	if s.Fence != nil {
		device, _ := json.Marshal(s.Fence) // it has nothing that could fail
		words = append(words, string(device))
	}
	return fmt.Sprintf("%s/%s@%x", s.Group, s.Key, sha256.Sum256([]byte(strings.Join(words, "\x00"))))
}

// states returns the states that may be appended to the script's arguments; none if it gets no arguments.
func (s Spec) states() []string {
	switch s.Key {
	case "hooks.notify":
		return []string{"MASTER", "BACKUP", "FAULT", "STOP"}
	case "hooks.prepare", "hooks.fence", "hooks.event":
		return []string{strings.ToUpper(strings.TrimPrefix(s.Key, "hooks."))}
	}
	return nil
}

// CloudKey is the key of the script that moves a cloud provider's address.
const CloudKey = "cloud.script"

// checkArguments accepts only what the daemon appends to this script: nothing, a verb, or INSTANCE NAME STATE PRIORITY.
// For a fence agent, see [Spec.fenceCall].
func (s Spec) checkArguments(args []string) error {
	if s.Fence != nil {
		_, err := s.fenceCall(args)
		return err
	}
	if s.Key == CloudKey && (slices.Equal(args, []string{"status"}) || slices.Equal(args, []string{"claim"})) {
		return nil
	}
	if len(args) == 0 && s.states() == nil && s.Key != CloudKey {
		return nil
	}
	if s.takesAsHook(args) {
		return nil
	}
	return fmt.Errorf("%s does not take these arguments", s.Key)
}

// takesAsHook reports whether args are keepalived's four for a state of this script.
func (s Spec) takesAsHook(args []string) bool {
	if len(args) != 4 {
		return false
	}
	if s.Retired && args[2] == "MASTER" {
		return false
	}
	_, err := strconv.ParseUint(args[3], 10, 8)
	return err == nil && args[0] == "INSTANCE" && args[1] == s.Instance && slices.Contains(s.states(), args[2])
}

// variable matches each variable that a script may get, with the form of its value.
var variable = regexp.MustCompile(`^VIPD_(?:` +
	`(?:STATE|PREVIOUS)=[A-Z]*|TERM=[0-9]+|ADDRESSES=[0-9a-f.: ]*|OLD_ADDRESS=[0-9a-f.:]*(?:%[\w.-]+)?|` +
	`(?:NODE|LEADER|OLD_HOLDER|CHECK|EVENT)=[\w.-]*|INTERFACE=[^\x00-\x20/]*|(?:REASON|JSON)=[^\x00]*)$`)

// checkEnvironment accepts only the documented variables.
func checkEnvironment(env []string) error {
	for _, v := range env {
		if !variable.MatchString(v) {
			name, _, _ := strings.Cut(v, "=")
			return fmt.Errorf("the variable %.40q is not allowed, or not with this value", name)
		}
	}
	return nil
}
