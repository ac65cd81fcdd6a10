package fence

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/vipd/vipd/internal/agentspec"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/redact"
)

// This file says which parameters may be passed to a fence agent. They become name=value lines on its standard input,
// where the action is just another line. So it refuses all that could change the action, or make the agent succeed
// while the host stays on.

// Param is a parameter of an agent.
type Param struct {
	Name  string `json:"name"`
	Value string `json:"value"`
	Line  int    `json:"-"` // in a parameter file; 0 if it is from the configuration file
}

var nameForm = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]{0,63}$`)

// spelling returns a name as the agents' library compares it.
func spelling(name string) string { return strings.ReplaceAll(name, "-", "_") }

// canonical returns the present name of a parameter that all agents know under two.
func canonical(name string) string {
	name = spelling(name)
	return cmp.Or(map[string]string{"ipaddr": "ip", "port": "plug", "login": "username", "passwd": "password"}[name], name)
}

// Canonical returns a name that is equal for two parameters that set the same thing.
func (p Param) Canonical() string { return canonical(p.Name) }

// IsPublic reports whether the value of a parameter may be shown. Agents have too many names for secrets to list those.
func IsPublic(name string) bool {
	return slices.Contains([]string{"ip", "ipport", "plug", "nodename", "username", "lanplus", "status_file"}, canonical(name))
}

// IsCredential reports whether the name is that of a password or a key. A name such as auth_url says where to log
// in, which may be all that tells two machines apart.
func IsCredential(name string) bool {
	return redact.IsSecretName(name) && !strings.HasSuffix(spelling(name), "_url")
}

// CheckName returns why a name cannot be that of a parameter. The text lacks a subject.
func CheckName(name string) error {
	switch {
	case !nameForm.MatchString(name):
		return hint.New("has no valid name", "a name has letters, digits, '_' and '-', and begins with a letter")
	case slices.Contains([]string{"action", "option", "operation", "o"}, strings.ToLower(name)):
		return hint.New("would choose the action", "remove it; vipd always sends action=off")
	case slices.Contains([]string{"help", "version"}, strings.ToLower(name)):
		return hint.New("would make the agent succeed without fencing", "remove it")
	}
	return nil
}

// CheckValue returns why the value cannot be passed. The text lacks a subject.
func (p Param) CheckValue() error {
	breaksLine := func(r rune) bool { return unicode.IsControl(r) || unicode.In(r, unicode.Zl, unicode.Zp) }
	switch {
	case strings.ContainsFunc(p.Value, breaksLine) || !utf8.ValidString(p.Value):
		return hint.New("has a line break or another character that is not text", "write the value on one line, in UTF-8")
	case strings.EqualFold(p.Name, "method") && !strings.EqualFold(bare(p.Value), "onoff"):
		return hint.New("could start the host again", "remove method; a fenced host must stay off")
	}
	return nil
}

// bare returns a value as the agents' library reads it.
func bare(value string) string { return strings.Trim(value, `" `) }

// Identity returns what selects a machine among a target's parameters, in a form that is equal for the same machine. It
// is empty if nothing does. Two targets with the same identity are a mistake, since one fence would hit the wrong host.
func Identity(params []Param) string {
	var parts []string
	for _, p := range params {
		name := canonical(p.Name)
		timing := name == "delay" || strings.HasSuffix(name, "_timeout") || strings.HasSuffix(name, "_wait")
		tuning := timing || name == "username" || name == "lanplus"
		if bare(p.Value) != "" && !tuning && (name == "key" || !IsCredential(name)) { // fence_mpath selects by key
			parts = append(parts, name+"="+bare(p.Value))
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, "\n")
}

// ReadFile returns the parameters in a file of name=value lines; none if path is empty.
func ReadFile(path string) (params []Param, err error) {
	entries, err := agentspec.ReadFile(path)
	for _, e := range entries {
		p := Param{Name: e.Name, Value: e.Value, Line: e.Line}
		if err := cmp.Or(CheckName(p.Name), p.CheckValue()); err != nil {
			return nil, fmt.Errorf("line %d of %q %w", p.Line, path, err)
		}
		params = append(params, p)
	}
	return params, err
}
