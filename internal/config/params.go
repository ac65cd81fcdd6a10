package config

import (
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/internal/redact"
)

// The values of an agent's parameters may be secrets, so no message and no excerpt shows them.

// paramsKind is the kind of a key params.
const paramsKind = "a mapping of names to values"

// paramName matches what can be part of the name of an environment variable.
var paramName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// params reads the parameters of an agent. It also returns the place of each name.
func (r *reader) params(v value) (params map[string]string, names map[string]value) {
	params = make(map[string]string)
	names = make(map[string]value)
	if !r.given(v) {
		return params, names
	}
	if v.node.Kind != yaml.MappingNode {
		r.refuse(v, "write, for example, "+keyAt(v.path).assignment(), "is not %s", paramsKind)
		return params, names
	}
	for pair := range slices.Chunk(v.node.Content, 2) {
		name := pair[0].Value
		n := pair[1]
		at := value{path: v.path, at: place(pair[0])}
		switch first, duplicate := names[name]; {
		case pair[0].Kind != yaml.ScalarNode || !paramName.MatchString(name):
			r.refuse(at, "write NAME: VALUE, with letters, digits and '_' in the name", "this is not the name of a parameter")
		case n.Tag == "!!null": // may be the rest of a value with a comma, so the name is not shown
			r.refuse(at, `write NAME: VALUE, and put a value with a comma in quotes; "" is the empty value`, "this parameter has no value")
		case duplicate:
			r.refuse(at, "keep one of them", "%s is a duplicate; the first is in line %d", name, first.at.line)
		case n.Kind != yaml.ScalarNode || strings.ContainsRune(n.Value, 0):
			r.refuse(at, "write the value as one text in quotes", "the value of %s is not a text", name)
		default:
			params[name] = n.Value
			names[name] = at
		}
	}
	return params, names
}

var (
	paramsKey = regexp.MustCompile(`\bparams["']?\s*:`)
	// paramToken matches a key with what precedes it, a quoted text, or any other character.
	paramToken = regexp.MustCompile(`((?:^|[{,])\s*\w+:(?: |$))|"(?:\\.|[^"\\])*"?|'(?:''|[^'])*'?|.`)
)

// maskParams returns the lines of a file with a * for each character of a parameter's value. It works on the text, since
// the file may not be valid YAML.
func maskParams(lines []string) []string {
	masked := slices.Clone(lines)
	depth := -1 // lines that are indented more than depth continue params
	for i, line := range lines {
		switch text := strings.TrimSpace(line); {
		case text == "" || text[0] == '#':
		case depth >= 0 && indentation(line) > depth:
			masked[i] = maskValues(line, true)
		case strings.Contains(line, "params") && paramsKey.MatchString(line):
			at := paramsKey.FindStringIndex(line)
			masked[i] = line[:at[1]] + maskValues(line[at[1]:], false)
			depth = at[0]
			if strings.Count(line, "{") > strings.Count(line, "}") {
				depth = indentation(line)
			}
		default:
			depth = -1
		}
	}
	return masked
}

// credentialName matches a name that suggests a secret, up to its value.
var credentialName = regexp.MustCompile(`(?i)(` + redact.NamePattern + `)["']?\s*[:=]\s*`)

// maskCredential masks the rest of a text from the first value on that may be a secret. That does not depend on where
// the text stands, which may be the mistake.
func maskCredential(text string) string {
	for _, m := range credentialName.FindAllStringSubmatchIndex(text, -1) {
		name := text[m[2]:m[3]]
		rest := text[m[1]:]
		isPath := strings.HasSuffix(name, "_file") || (name == "key" && strings.HasPrefix(rest, "/"))
		if !isPath && strings.Trim(rest, "*"+hidden) != "" {
			return text[:m[1]] + strings.Repeat("*", len([]rune(rest)))
		}
	}
	return text
}

func indentation(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }

// maskValues masks the values in a text of parameters: in all of it, or from each { to its }.
func maskValues(text string, all bool) string {
	var masked strings.Builder
	inside := true
	for _, token := range paramToken.FindAllStringSubmatch(text, -1) {
		switch t := token[0]; {
		case !all && t == "}":
			inside = false
		case !inside && strings.HasSuffix(strings.TrimSpace(t), "params:"):
			inside = true
		case inside && token[1] == "" && t != " ":
			token[0] = strings.Repeat("*", len([]rune(t)))
		}
		masked.WriteString(token[0])
	}
	return masked.String()
}
