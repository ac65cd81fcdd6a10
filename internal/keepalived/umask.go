package keepalived

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// defaultUmask is what keepalived 2.2.7 gives its scripts, whatever keepalived.conf(5) says: only the owner can read and
// write a new file.
const defaultUmask = 0o177

// umask sets script_umask if the group has scripts. Call it after its checks and hooks are set.
func (s section) umask() {
	if !s.hasScripts() {
		return
	}
	line := s.host.globals.last("umask")
	mask, valid := parseUmask(line.Words[1:])
	if valid {
		line.taken("script_umask")
	} else {
		line.dropped("keepalived ignores it, because it is neither a number up to 0777 nor bits such as IWGRP | IWOTH").review()
		mask = defaultUmask
	}
	s.set("script_umask", fmt.Sprintf("%04o", mask), line)
}

// hasScripts reports whether the group has hooks, or a check with a script.
func (s section) hasScripts() bool {
	isScript := func(check *yaml.Node) bool { return valueIn(check, "script") != nil }
	checks := valueIn(s.Node, "checks")
	return valueIn(s.Node, "hooks") != nil || (checks != nil && slices.ContainsFunc(checks.Content, isScript))
}

// valueIn returns the value of a key in a mapping, or nil.
func valueIn(m *yaml.Node, key string) *yaml.Node {
	for pair := range slices.Chunk(m.Content, 2) {
		if pair[0].Value == key {
			return pair[1]
		}
	}
	return nil
}

// parseUmask reads a number as C does, so that 77 is decimal, or the names of bits with | between two.
func parseUmask(words []string) (mask uint64, valid bool) {
	bits := []string{"IXOTH", "IWOTH", "IROTH", "IXGRP", "IWGRP", "IRGRP", "IXUSR", "IWUSR", "IRUSR"}
	text := strings.Join(words, " ")
	if number, err := strconv.ParseUint(text, 0, len(bits)); err == nil {
		return number, true
	}
	for name := range strings.SplitSeq(text, "|") {
		i := slices.Index(bits, strings.TrimSpace(name))
		if i < 0 {
			return 0, false
		}
		mask |= 1 << i
	}
	return mask, true
}
