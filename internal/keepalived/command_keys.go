package keepalived

import (
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/internal/hint"
)

// commandValue returns a command as a string if no word needs quotes, and otherwise as a list.
func commandValue(argv []string) *yaml.Node {
	if slices.ContainsFunc(argv, func(word string) bool { return hint.Quote(word) != word }) {
		return yamlOf(argv)
	}
	return yamlOf(strings.Join(argv, " "))
}

// explainCommand sets the fate of a line whose command becomes key.
func explainCommand(line *statement, c commandLine, key string) {
	line.taken("%s", key)
	switch program := c.Words[0]; {
	case !strings.Contains(program, "/"):
		line.changed("%s, through env, which searches PATH; keepalived ignores a missing program, and in vipd it fails", key)
	case !path.IsAbs(program):
		line.changed("%s: %s", key, strings.Join(c.Argv(), " "))
	}
	if word := c.ShellSyntax(); word != "" {
		line.changed("%s is an argument, as in keepalived 2, which uses no shell: if you mean shell syntax, write [/bin/sh, -c, …]", word).review()
	}
	if c.Ambiguous {
		line.changed("its backslashes are resolved twice, as up to keepalived 2.3.1; later versions pass other arguments").review()
	}
}

// setUser sets the key user, unless the name is that of root, who runs scripts by default. from is the
// user or script_user line; it may be missing.
func setUser(m mapping, name string, from *statement) {
	if name == "" || name == "root" {
		from.taken("root runs the scripts")
		return
	}
	m.set("user", name, from)
	from.changed("user: %s, with that user's own groups", name)
	if !strings.HasPrefix(from.keyword(), "notify") {
		noteGroup(from, from.Words[1:])
	}
}

// noteGroup marks a line on which a group follows the user.
func noteGroup(line *statement, account []string) {
	if len(account) > 1 && strings.TrimPrefix(account[1], ":") != account[0] && !strings.HasPrefix(account[1], "//") {
		line.changed("vipd sets no group of its own: make %s a member of %s if the script needs it", account[0], strings.TrimPrefix(account[1], ":")).review()
	}
}
